"""Builds the wheel. CMake compiles the extension module, so this works only inside Troupe's source tree."""

import os
import re
import shutil
import sys
from pathlib import Path

from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext

ROOT = Path(__file__).resolve().parents[3]
WORK = ROOT / "build/wheel"


class BuildWithCMake(build_ext):
    def build_extension(self, extension):
        build = WORK / sys.implementation.cache_tag
        self.spawn(["cmake", "-S", str(ROOT), "-B", str(build), "--preset", "release", "--log-level=WARNING",
                    f"-DPython3_EXECUTABLE={sys.executable}", "-DCMAKE_REQUIRE_FIND_PACKAGE_Python3=ON",
                    "-DCMAKE_REQUIRE_FIND_PACKAGE_pybind11=ON",
                    *(f"-DTROUPE_{part}=OFF" for part in ("TESTS", "EXAMPLES", "TOOLS", "INSTALL"))])
        self.spawn(["cmake", "--build", str(build), "--target", "troupe_python_package",
                    "--parallel", str(len(os.sched_getaffinity(0)))])
        target = Path(self.get_ext_fullpath(extension.name))
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(build / "site-packages/troupe" / target.name, target)


WORK.mkdir(parents=True, exist_ok=True)
setup(version=re.search(r"project\(troupe VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1],
      ext_modules=[Extension("troupe._native", [])], cmdclass={"build_ext": BuildWithCMake},
      options={"build": {"build_base": str(WORK / "setuptools")}, "egg_info": {"egg_base": str(WORK)}})
