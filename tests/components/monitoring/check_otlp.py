"""Validates exported traces against OpenTelemetry's published schema, and prints the number of spans.

Usage: check_otlp.py FILE

FILE contains one OTLP/JSON request body per line.
"""
import base64
import json
import sys

from google.protobuf import json_format
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

ID_BYTES = {"traceId": 16, "spanId": 8, "parentSpanId": 8}
count = 0
for line in open(sys.argv[1], encoding="utf-8"):
    message = json.loads(line)
    for resource in message["resourceSpans"]:
        for scope in resource["scopeSpans"]:
            for span in scope["spans"]:
                count += 1
                for name, size in ID_BYTES.items():
                    if name in span:  # OTLP encodes IDs in hex, but Protobuf's JSON parser expects base64.
                        assert len(span[name]) == 2 * size, span
                        span[name] = base64.b64encode(bytes.fromhex(span[name])).decode()
    json_format.ParseDict(message, ExportTraceServiceRequest())
print(count, "spans")
