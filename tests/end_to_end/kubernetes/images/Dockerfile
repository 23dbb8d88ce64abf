# The test's images that do not contain Troupe.

# The container that holds the namespaces of a pod.
FROM debian:12-slim AS pause
ENTRYPOINT ["sleep", "infinity"]

# Stands in for the official image of PostgreSQL, and has the same user.
FROM debian:12-slim AS postgres
RUN useradd --system --uid 999 postgres && apt-get update && apt-get install -y --no-install-recommends postgresql-15
ENV PATH=$PATH:/usr/lib/postgresql/15/bin

FROM debian:12-slim AS relay
RUN apt-get update && apt-get install -y --no-install-recommends python3-grpcio
COPY relay.py /
ENTRYPOINT ["python3", "/relay.py"]
