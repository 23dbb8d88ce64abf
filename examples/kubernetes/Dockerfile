# Builds an image for a project created by `troupe new`. Put Troupe's Debian packages in packages/ first.
FROM debian:12-slim AS runtime
# Add the package of each further component that your program links. The preStop hook runs the troupe command.
COPY packages/libtroupe0*.deb packages/libtroupe-http0*.deb packages/libtroupe-monitoring0*.deb \
     packages/troupe_*.deb /packages/
RUN apt-get update && apt-get install -y --no-install-recommends /packages/*.deb && rm -r /var/lib/apt/lists/*

FROM runtime AS build
COPY packages/libtroupe-*.deb /packages/
RUN apt-get update && apt-get install -y --no-install-recommends /packages/*.deb clang-19 cmake make
COPY . /source
RUN cmake -S /source -B /build -DCMAKE_BUILD_TYPE=Release && cmake --build /build --target greeter -j "$(nproc)"

FROM runtime
COPY --from=build /build/greeter /usr/local/bin/
USER 65534:65534
EXPOSE 7000/tcp 7000/udp 9100/tcp
# Use the exec form, so that SIGTERM reaches the node instead of a shell.
ENTRYPOINT ["greeter"]
