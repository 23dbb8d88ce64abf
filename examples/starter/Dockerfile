# Builds an image with the programs that CMakeLists.txt installs, and with the troupe command, which provides the
# gateway. First copy Troupe's packages for Debian 12 into packages/.
FROM debian:12-slim AS runtime
COPY packages/libtroupe*[0-9]_*_*.deb packages/troupe_*.deb /packages/
RUN apt-get update && apt-get install -y --no-install-recommends /packages/*.deb ca-certificates \
    && rm -r /var/lib/apt/lists/*

FROM runtime AS build
COPY packages/libtroupe-dev_*.deb /packages/
RUN apt-get update && apt-get install -y --no-install-recommends /packages/libtroupe-dev_*.deb clang-19 cmake make
COPY . /source
RUN cmake -S /source -B /build -DCMAKE_BUILD_TYPE=Release && cmake --build /build -j "$(nproc)" \
    && cmake --install /build --prefix /installed

FROM runtime
COPY --from=build /installed /usr/local
USER 65534:65534
# Use the exec form, so that SIGTERM reaches the node instead of a shell.
ENTRYPOINT ["greeter"]
