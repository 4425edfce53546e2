# Build the image with: docker build -f deploy/Dockerfile -t recadero .
#
# For other processors, and with an SBOM (list of all components):
#
#   docker buildx build -f deploy/Dockerfile --platform linux/amd64,linux/arm64 --sbom=true --push \
#       --build-arg VERSION=1.2.3 --build-arg REVISION="$(git rev-parse HEAD)" -t registry.example.com/recadero:1.2.3 .
#
# The compiler always runs on the processor of the build machine, and the last stage runs no commands. Nothing has to be
# emulated. The digests are those of images for several platforms. Renovate and Dependabot can update them.

FROM --platform=$BUILDPLATFORM rust:1.100-slim-bookworm@sha256:7c7d4eb4d05b7781187a327809466cfddf29753f6defdc3d19a0e291951b7a37 AS toolchain
# Stores the list of dependencies in the binary, where scanners find it.
RUN cargo install cargo-auditable --version 0.7.8 --locked

FROM toolchain AS toolchain-amd64
ENV CARGO_BUILD_TARGET=x86_64-unknown-linux-gnu \
    CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_LINKER=x86_64-linux-gnu-gcc \
    COMPILER="gcc-x86-64-linux-gnu libc6-dev-amd64-cross"

FROM toolchain AS toolchain-arm64
ENV CARGO_BUILD_TARGET=aarch64-unknown-linux-gnu \
    CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc \
    COMPILER="gcc-aarch64-linux-gnu libc6-dev-arm64-cross"

# hadolint ignore=DL3006
FROM toolchain-$TARGETARCH AS build
ARG BUILDARCH
ARG TARGETARCH
# The packages are for another processor than that of the build machine, which has its own compiler.
# hadolint ignore=DL3008,SC2086
RUN rustup target add "$CARGO_BUILD_TARGET" \
    && apt-get update \
    && if [ "$BUILDARCH" = "$TARGETARCH" ]; then COMPILER=; fi \
    && apt-get install -y --no-install-recommends ca-certificates $COMPILER \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /build
COPY Cargo.toml Cargo.lock ./
COPY src src
COPY crates crates
# Dependencies stay in the caches. Sources get new modification times, because Cargo would otherwise take older files than
# those of the last build for unchanged.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/build/target,sharing=locked \
    find src crates -type f -exec touch {} + \
    && mkdir /archive \
    && CARGO_PROFILE_DIST_STRIP=symbols cargo auditable build --profile dist --locked --package recadero \
    && cp "target/$CARGO_BUILD_TARGET/dist/recadero" "target/$CARGO_BUILD_TARGET/dist/recadero-bench" /

FROM debian:bookworm-slim@sha256:99c0b25c46d0214d5a2091092e7908907dcaecd6a962cde0ac700acee222b6f3
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Recadero" \
    org.opencontainers.image.description="Delivers a platform's events as webhooks, in order, per endpoint" \
    org.opencontainers.image.documentation="https://docs.rs/recadero" \
    org.opencontainers.image.licenses="Apache-2.0" \
    org.opencontainers.image.version="$VERSION" \
    org.opencontainers.image.revision="$REVISION"
# CA certificates to verify receivers. Derived images can add their own. Without this file, Recadero uses Mozilla's
# certificates, which are part of the binary.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# `recadero bench` runs the second program.
COPY --from=build /recadero /recadero-bench /usr/local/bin/
# A volume that is mounted here gets the same owner.
COPY --from=build --chown=10001:10001 /archive /var/lib/recadero/archive
COPY LICENSE README.md /usr/share/doc/recadero/
COPY crates/core/events/platform.yaml /usr/share/recadero/

# A numeric id, because runAsNonRoot of Kubernetes requires one. The user needs no name and no home directory.
USER 10001:10001
# 8080: API and console. 9464: metrics and health.
EXPOSE 8080 9464
# The default, made explicit: SIGTERM starts a graceful shutdown.
STOPSIGNAL SIGTERM
# Liveness: a restart does not help against an unavailable Redis or RabbitMQ.
HEALTHCHECK --interval=10s --timeout=3s --start-period=10s CMD ["recadero", "health", "--live"]
ENTRYPOINT ["recadero"]
CMD ["serve"]
