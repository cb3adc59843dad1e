# An image with raftkv and nothing else. docs/deploy/containers.md shows how to run it.
ARG GO_IMAGE=golang:1.27
FROM ${GO_IMAGE} AS build
WORKDIR /src
# The modules have a layer of their own, so that a change of the code does not download them again.
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o /out/raftkv ./cmd/raftkv && \
    mkdir -p /writable/data /writable/client

FROM scratch
COPY --from=build /out/ /
# A new volume gets the owner of the image's /data. Without this line it would belong to root.
COPY --from=build --chown=65532:65532 /writable/ /
USER 65532:65532
# The commands that run in the container ask its own server, and keep their session file in HOME.
# The image has no /tmp, which an import from a pipe needs.
ENV RAFTKV_DATA=/data \
    RAFTKV_HTTP=0.0.0.0:8080 \
    RAFTKV_RAFT=0.0.0.0:9080 \
    RAFTKV_ENDPOINTS=127.0.0.1:8080 \
    HOME=/client \
    TMPDIR=/client
VOLUME /data
EXPOSE 8080 9080
ENTRYPOINT ["/raftkv"]
CMD ["serve"]
