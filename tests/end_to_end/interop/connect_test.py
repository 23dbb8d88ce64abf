"""Installs Connect's client for Node.js, generates its code, and runs connect/client_test.mjs against a cluster.

usage: connect_test.py DIRECTORY

The npm packages stay in DIRECTORY for the next run.
"""

import os
import shutil
import subprocess
import sys

import harness

harness.require(programs=["node", "npm", "protoc"])
shutil.copytree(harness.HERE / "connect", sys.argv[1], dirs_exist_ok=True)
os.chdir(sys.argv[1])
if not os.path.isdir("node_modules"):
    if subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--loglevel=error"]).returncode != 0:
        print("skipped: npm cannot install the packages in package.json")
        sys.exit(harness.SKIPPED)
subprocess.run(["protoc", f"-I{harness.HERE}", "--plugin=node_modules/.bin/protoc-gen-es", "--es_out=target=js:.",
                "probe.proto"], check=True)
sys.exit(harness.run_client(["node", "client_test.mjs"]))
