"""Generates and imports the Python code of prices.proto. In a real project, the build runs protoc."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

with tempfile.TemporaryDirectory() as generated:
    subprocess.run(["protoc", f"-I{Path(__file__).resolve().parent}", f"--python_out={generated}",
                    f"--grpc_out={generated}", f"--plugin=protoc-gen-grpc={shutil.which('grpc_python_plugin')}",
                    "prices.proto"], check=True)
    sys.path.insert(0, generated)
    import prices_pb2
    import prices_pb2_grpc
