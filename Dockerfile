FROM --platform=$BUILDPLATFORM golang:1.26 AS build
ARG TARGETARCH
WORKDIR /src
RUN --mount=type=bind,target=. --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache \
    mkdir -p /out/empty && \
    CGO_ENABLED=0 GOARCH=$TARGETARCH go build -trimpath -ldflags='-s -w' -o /out/rondel .

# The Helm chart's hooks need a shell, wget and nc.
FROM busybox:1.37
LABEL org.opencontainers.image.source=https://github.com/rondel-project/rondel org.opencontainers.image.licenses=MPL-2.0
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/rondel /usr/bin/rondel
COPY --from=build /out/empty /etc/rondel.d
COPY --from=build --chown=65532:65532 /out/empty /var/lib/rondel

USER 65532:65532
ENV RONDEL_DATA_DIR=/var/lib/rondel
VOLUME /var/lib/rondel
EXPOSE 8701 8701/udp 8702 8780
HEALTHCHECK --interval=5s --timeout=3s --start-period=1m CMD ["rondel", "health", "-serving"]
ENTRYPOINT ["rondel"]
CMD ["agent", "-config-dir=/etc/rondel.d"]
