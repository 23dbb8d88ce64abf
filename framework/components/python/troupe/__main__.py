"""The command `python -m troupe`."""

import argparse
import pathlib
import sys

from . import StatusError, _stubs, connect


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m troupe")
    stubs = parser.add_subparsers(required=True, dest="command").add_parser(
        "stubs", help="write type stubs for a cluster's services",
        description="Writes troupe_services.pyi. Put it where your type checker finds your own modules.")
    stubs.add_argument("address", help="the HOST:PORT of any member")
    stubs.add_argument("services", nargs="*", metavar="service", help="default: all services of the application")
    stubs.add_argument("--directory", type=pathlib.Path, default=".", help="default: the working directory")
    stubs.add_argument("--config", help="a TOML file with node options, such as the certificate")
    arguments = parser.parse_args()
    path = arguments.directory / "troupe_services.pyi"
    try:
        with connect(arguments.address, config=arguments.config) as cluster:
            names = arguments.services or [name for name in cluster.service_names() if not name.startswith("troupe.")]
            if not names:
                sys.exit("troupe: the cluster has no services; start them first")
            path.write_text(_stubs.generate({name: cluster.service(name)._schema() for name in names}))
    except (StatusError, OSError) as failure:
        sys.exit(f"troupe: {failure}")
    print(f"wrote {path} for {', '.join(names)}")


main()
