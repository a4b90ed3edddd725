# Builds RaftQueue and its container image. Requires only Docker.
# SDK is any image with the .NET 11 SDK and a C compiler, or an image that has a shell and already contains /out/raftqueue.
# BASE is any image with a shell, glibc, OpenSSL and the time zone database. It does not need .NET.
# The tests replace both images with local ones; see "What is tested" in docs/operations/docker-compose.md.
ARG SDK=mcr.microsoft.com/dotnet/sdk:11.0-aot
ARG BASE=mcr.microsoft.com/dotnet/runtime-deps:11.0

FROM ${SDK} AS build
WORKDIR /src
COPY . .
RUN test -x /out/raftqueue || \
    dotnet publish src/RaftQueue -c Release -r "linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')" -o /out

FROM ${BASE}
# The license files exist in the image that `make release` passes as SDK.
COPY --from=build /out/raftqueue /out/LICENSE* /out/THIRD-PARTY-NOTICES* /opt/raftqueue/

# 1654 is the "app" user in Microsoft's images. A numeric ID also works in images that do not define that user.
RUN mkdir -p /var/lib/raftqueue /run/raftqueue && chown 1654:1654 /var/lib/raftqueue /run/raftqueue
USER 1654:1654
VOLUME /var/lib/raftqueue
EXPOSE 8080 9090

HEALTHCHECK --interval=5s --timeout=4s --start-period=10s --retries=5 \
    CMD ["/opt/raftqueue/raftqueue", "health", "http://127.0.0.1:8080"]
ENTRYPOINT ["/opt/raftqueue/raftqueue"]
CMD ["serve", "--config", "/etc/raftqueue/node.json"]
