# The system on which the workflows test and release. .ci/run installs the other packages that the suites need.
ARG SDK
FROM ${SDK} AS sdk
FROM mambaorg/micromamba:2.9.0 AS micromamba

FROM node:26-bookworm
COPY --from=sdk /usr/share/dotnet /usr/share/dotnet
COPY --from=micromamba /bin/micromamba /usr/local/bin/micromamba
RUN ln -s /usr/share/dotnet/dotnet /usr/local/bin/dotnet && \
    git config --system safe.directory /repository && \
    apt-get update && \
    apt-get install -y --no-install-recommends \
      chromium chromium-headless-shell docker.io jq libicu72 python3-pip python3-setuptools python3-wheel zip
# The suites run container engines, whose storage cannot be on the container's own overlay file system.
VOLUME /tmp /var/lib/docker
WORKDIR /repository
