extension S3Error {
    /// Without the source, a node would deny objects that exist, and a deletion would not last.
    static var sourceMissing: S3Error {
        var error = S3Error(
            "ServiceUnavailable", .serviceUnavailable,
            "The bucket is still being migrated, and this node's read_through section does not name it. Configure that section, "
                + "or give up the remaining objects with `rustfs-admin migrate --end-read-through`.")
        error.cause = "the migration of a bucket is unfinished, and the read_through section does not name that bucket"
        return error
    }
}
