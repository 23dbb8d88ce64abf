"""The Conan 2 recipe for Troupe's libraries and code generators. Its dependencies are system packages.

To build and test the package, run `conan create tools/dev/packaging/conan`.
"""

import re
from pathlib import Path

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.cmake import CMake, CMakeToolchain, cmake_layout
from conan.tools.files import copy
from conan.tools.system.package_manager import Apt

# Boost is not listed, because apt would remove any other version of it. The build fails if it is missing.
DEBIAN_PACKAGES = """
    pkgconf python3 libcaf-dev capnproto libcapnp-dev libspdlog-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev
    robin-map-dev libxxhash-dev libssl-dev prometheus-cpp-dev libsqlite3-dev libpq-dev libnghttp2-dev
    libprotobuf-dev libprotoc-dev zlib1g-dev libjs-chart.js""".split()


class TroupeRecipe(ConanFile):
    name = "troupe"
    description = "Actor-based distributed RPC with built-in balancing"
    license = "BSD-3-Clause"
    package_type = "shared-library"
    settings = "os", "arch", "compiler", "build_type"

    @property
    def _checkout(self):
        return Path(self.recipe_folder).parents[3]

    def set_version(self):
        self.version = re.search(r"project\(troupe VERSION (\S+)", (self._checkout / "CMakeLists.txt").read_text())[1]

    def export_sources(self):
        for name in "CMakeLists.txt", "LICENSE":
            copy(self, name, self._checkout, self.export_sources_folder, excludes="*/*")
        for name in "framework", "idl", "tools":
            copy(self, "*", self._checkout / name, Path(self.export_sources_folder, name),
                 excludes=("docs", "dev/packaging/conan", "*__pycache__"))

    def validate(self):
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration(f"Troupe runs only on Linux, not on {self.settings.os}")

    def system_requirements(self):
        Apt(self).install(DEBIAN_PACKAGES, update=True)

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables.update(TROUPE_TESTS=False, TROUPE_EXAMPLES=False, TROUPE_TOOLS=False,
                                         TROUPE_HIDE_SYMBOLS=True)
        # Without this, CMake would omit a component whose dependency is missing, under the same package ID.
        for package in "Boost prometheus-cpp nghttp2 Protobuf ZLIB SQLite3 PostgreSQL tsl-robin-map".split():
            toolchain.cache_variables[f"CMAKE_REQUIRE_FIND_PACKAGE_{package}"] = True
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder, "licenses"))

    def package_info(self):
        # Consumers use Troupe's own CMake package, because a generated one would lack troupe_add_idl.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/troupe"]
