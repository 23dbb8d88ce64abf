"""Checks an OpenAPI document with an independent JSON Schema validator, for conformance_test.cpp.

Reads openapi.json and responses.json in DIRECTORY, and fails if a default or a response is invalid. Then
writes requests.json, with requests that are valid by the document. They are derived from the document alone: the script
proposes edge values of every JSON type, and keeps those that the validator allows.

usage: check_conformance.py DIRECTORY
"""

import functools
import json
import random
import re
import sys
from pathlib import Path

import jsonschema

REQUESTS_PER_SCHEMA = 10
MAX_DEPTH = 5


def near_limits(bits):
    """Returns the integers around the limits of the signed and unsigned types of this size."""
    return [limit + step for limit in (-(2 ** (bits - 1)), 2 ** (bits - 1), 2**bits) for step in (-1, 0, 1)]


def near_64_bit_limits():
    """Returns the integers that differ from a limit of a 64-bit type in one digit, or by one in length."""
    limits = (-(2**63), 2**63 - 1, 2**64 - 1)
    changed = [limit + step * 10**digit for limit in limits for digit in range(20) for step in (-1, 0, 1)]
    return changed + [sign * (10**digits - step) for sign in (-1, 1) for digits in range(21) for step in (0, 1)]


INTEGERS = [-1, 0, 1, *(number for bits in (8, 16, 32, 64) for number in near_limits(bits))]
FLOATS = [0.5, -0.0, 5e-324, 1e-46, 3.4028234663852886e38, 3.4028235e38, -3.4028235e38, 3.4028236e38, 1e308, 10**309]
STRINGS = ["", " ", "a", "-0", "+1", "01", "1.0", "1e3", "NaN", "Infinity", "-Infinity", "-NaN", "é\0😀", "@file"]
BASE64 = ["AA==", "AB==", "AAB=", "+/+/", "-_-_", "AA", "A", "A===", "=", "AA==AA=="]
SCALARS = [None, True, False, *INTEGERS, *map(float, INTEGERS), *map(str, INTEGERS), *FLOATS, *STRINGS, *BASE64]


class Document:
    def __init__(self, content):
        self.content = content
        self.components = content["components"]["schemas"]
        self.validator = jsonschema.Draft202012Validator(content)  # The root for references.
        self.random = random.Random(1)

    def is_valid(self, value, schema):
        return self.validator.evolve(schema=schema).is_valid(value)

    def require_valid(self, value, schema, label):
        if error := jsonschema.exceptions.best_match(self.validator.evolve(schema=schema).iter_errors(value)):
            sys.exit(f"{label} is invalid at {list(error.absolute_path)}: {error.message}\n{json.dumps(value)}")

    @functools.cache
    def valid_scalars(self, schema_text):
        schema = json.loads(schema_text)
        return [value for value in SCALARS + schema.get("enum", []) if self.is_valid(value, schema)]

    def random_value(self, schema, depth=0):
        if "$ref" in schema:
            return self.random_value(self.components[schema["$ref"].split("/")[-1]], depth)
        if "anyOf" in schema:
            return self.random_value(self.random.choice(schema["anyOf"]), depth)
        if schema["type"] == "object" and schema["additionalProperties"]:
            key_schema = schema.get("propertyNames", {"type": "string"})
            keys = [self.random_value(key_schema) for _ in range(self.random.randrange(3) if depth < MAX_DEPTH else 0)]
            return {key: self.random_value(schema["additionalProperties"], depth + 1) for key in keys}
        if schema["type"] == "object":
            return self.random_object(schema, depth)
        if schema["type"] == "array":
            size = self.random.randrange(3) if depth < MAX_DEPTH else 0
            return [self.random_value(schema["items"], depth + 1) for _ in range(size)]
        constraints = {keyword: value for keyword, value in schema.items() if keyword != "default"}
        return self.random.choice(self.valid_scalars(json.dumps(constraints)))

    def random_object(self, schema, depth):
        """Tries random sets of keys, which may include an unknown key or several members of a union."""
        properties = schema["properties"]
        keys_schema = {**schema, "properties": dict.fromkeys(properties, True)}
        candidates = [*properties, "unknown"] if depth < MAX_DEPTH else []
        while True:
            share = self.random.random()
            keys = [key for key in candidates if self.random.random() < share]
            if self.is_valid(dict.fromkeys(keys), keys_schema):
                self.random.shuffle(keys)
                return {key: self.random_value(properties.get(key, {"type": "null"}), depth + 1) for key in keys}


def check_defaults(document, schema, label):
    if "default" in schema:
        document.require_valid(schema["default"], schema, f"the default of {label}")
    for name, child in schema.get("properties", {}).items():
        check_defaults(document, child, f"{label}.{name}")


def check_components(document):
    for name, schema in document.components.items():
        assert re.fullmatch(r"[A-Za-z0-9._-]+", name), name
        check_defaults(document, schema, name)
    for name, valid_range in (("troupe.Int64", range(-(2**63), 2**63)), ("troupe.UInt64", range(2**64))):
        for number in near_64_bit_limits():
            assert document.is_valid(str(number), document.components[name]) == (number in valid_range), (name, number)


def check_responses(document, responses):
    for response in responses:
        for operation in document.content["paths"][response["path"]].values():
            schema = operation["responses"][response["status"]]["content"][response["mediaType"]]["schema"]
            document.require_valid(json.loads(response["body"]), schema, f"a response of {response['path']}")


def generate_requests(document):
    for path, operations in document.content["paths"].items():
        _, service, method = path.split("/")
        for part in (operations["post"]["requestBody"], *operations["post"].get("parameters", [])):
            for media_type, content in part["content"].items():
                for _ in range(REQUESTS_PER_SCHEMA if "schema" in content else 0):
                    value = document.random_value(content["schema"])
                    document.require_valid(value, content["schema"], f"a generated request to {path}")
                    yield {"service": service, "method": method, "mediaType": media_type, "body": json.dumps(value)}


def main():
    directory = Path(sys.argv[1])
    document = Document(json.loads((directory / "openapi.json").read_bytes()))
    check_components(document)
    check_responses(document, json.loads((directory / "responses.json").read_bytes()))
    (directory / "requests.json").write_text(json.dumps(list(generate_requests(document))))


if __name__ == "__main__":
    main()
