# Builds the image of script/package from source: docs/reference/packages.md#container.
FROM swift:6.3-bookworm AS build
WORKDIR /source
COPY . .
RUN RUSTFS_DEBUG_INFO=none script/package --image-root /image && install -d -m 700 /volume/data

# Tests/PackageTests compares these settings with those of ops/image/layout.py.
FROM scratch
COPY --from=build /image/ /
COPY --from=build --chown=10001:10001 /volume/ /
USER 10001:10001
ENV PATH=/usr/bin:/bin RUSTFS_DATA_DIR=/data RUSTFS_S3_ADDRESS=:9000 RUSTFS_ADMIN_ADDRESS=:9100
VOLUME /data
EXPOSE 9000 9100
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 CMD ["rustfs-health"]
ENTRYPOINT ["rustfs-entrypoint"]
