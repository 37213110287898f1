# The image of the operator, the key service and the airlock: the programs, the libraries they load (with SoftHSM, for those who have
# no HSM), the public CA certificates and the time zones; no shell, no package manager, not root.
#
#   docker build --build-arg COMMIT="$(git rev-parse --short HEAD)" -t registry.example/rempart/rempart-operator:0.1.0 .
#
# To compile only what changed since the last build, give the build a volume for its cache: with buildah or podman
# `-v /var/cache/rempart-ccache:/ccache`.
# Build arguments: COMMIT, which --version names; JOBS, compilers at once.
FROM docker.io/mambaorg/micromamba:2 AS micromamba

FROM docker.io/library/debian:bookworm-slim AS build
ENV CCACHE_DIR=/ccache LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/opt/toolchain/bin:/usr/sbin:/usr/bin
WORKDIR /src
# A layer of its own, from the list that hack/bootstrap uses.
COPY hack/packages hack/
RUN apt-get update \
 && awk '($1 == "cpp" || $1 == "fast") && $2 != "-" {print $2}' hack/packages \
    | xargs apt-get install -y --no-install-recommends ca-certificates \
 && rm -rf /var/lib/apt/lists/*
# Debian's GCC and CMake are too old.
COPY --from=micromamba /bin/micromamba /usr/bin/
COPY hack/toolchain hack/
RUN hack/toolchain /opt/toolchain g++ cmake
COPY . .
ARG COMMIT=unknown
ARG JOBS=
RUN cmake --preset release -B build -DREMPART_COMMIT="$COMMIT" \
 && cmake --build build --target rempart-operator rempart-keys rempart-airlock ${JOBS:+--parallel "$JOBS"} \
 && strip build/bin/rempart-operator build/bin/rempart-keys build/bin/rempart-airlock \
 && hack/image-root /image build/bin/rempart-operator build/bin/rempart-keys build/bin/rempart-airlock /usr/lib/softhsm/libsofthsm2.so \
 && install -D -m 644 LICENSE /image/usr/share/doc/rempart/copyright

FROM scratch
ARG COMMIT=unknown
ARG VERSION=0.1.0
LABEL org.opencontainers.image.title="rempart-operator" \
      org.opencontainers.image.description="Data residency, local keys and staged updates for Kubernetes." \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$COMMIT" \
      org.opencontainers.image.base.name="docker.io/library/debian:bookworm-slim"
COPY --from=build /image/ /
USER 65532:65532
EXPOSE 8080 8081 8200
ENTRYPOINT ["/usr/bin/rempart-operator"]
