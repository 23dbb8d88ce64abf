"""Builds the project that `troupe new` creates against the Conan package, and runs its test."""

from conan import ConanFile
from conan.tools.cmake import CMake, cmake_layout


class TroupeTestPackage(ConanFile):
    settings = "os", "arch", "compiler", "build_type"
    generators = "CMakeToolchain", "CMakeDeps"

    def requirements(self):
        self.requires(self.tested_reference_str)

    def layout(self):
        cmake_layout(self, src_folder="../../../../../examples/starter")

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def test(self):
        self.run("ctest --output-on-failure --no-tests=error", env="conanrun")
