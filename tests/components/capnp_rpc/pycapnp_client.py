"""Calls lab.Bench.echo through a gateway with pycapnp, and prints the response.

Usage: pycapnp_client.py HOST:PORT SCHEMA_DIR IDL_DIR

SCHEMA_DIR contains lab.capnp, and IDL_DIR contains troupe/gateway.capnp.
"""
import asyncio
import sys

import capnp

address, schema_dir, idl_dir = sys.argv[1:]
capnp.remove_import_hook()
lab = capnp.load(schema_dir + "/lab.capnp", imports=[idl_dir, "/usr/include"])
gateway = capnp.load(idl_dir + "/troupe/gateway.capnp", imports=[idl_dir, "/usr/include"])


async def main():
    host, port = address.rsplit(":", 1)
    client = capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=int(port)))
    directory = client.bootstrap().cast_as(gateway.Gateway)
    bench = (await directory.service("lab.Bench")).service.as_interface(lab.Bench)
    print((await bench.echo("hello from Python")).text)


asyncio.run(capnp.run(main()))
