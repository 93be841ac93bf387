openapi: 3.0.3
info:
  title: rustfs-metadata, administration
  version: 1.1.0
  license:
    name: Apache 2.0
  description: |
    The administration API of a node, served at `admin.address`. You can send a request to any node; it forwards leader-only
    operations to the leader.

    Paths with an empty `security` list are open to every client that can reach the address. To keep web pages in a browser from
    reading them, a request without TLS must have a `Host` that an outsider cannot own (see docs/reference/admin.md). Otherwise the
    response is 421 with the code `UnknownHost`.

    `/metrics` and `/metadata/status` name buckets, accounts and stores only to administrators and to the holder of
    `admin.metrics_token` (`Authorization: Bearer …`). Others see aliases (see docs/reference/monitoring.md).

    `POST /join` requires a join token, and accepts no other credentials.
    All other operations require the token from `admin.token` or `admin.token_file` (`Authorization: Bearer …`) or, if
    `admin.tls.client_ca_file` is set, a client certificate. If neither is configured, they are available only to the server's
    user and root, on a loopback address and without a proxy. Others get 403. The node logs every call.

    Times are written as in RFC 3339, such as `2026-12-24T18:00:00Z`.

    Every failure returns an `Error`. A rejected request (404, 409, 503) has changed nothing unless the message says otherwise.
    504 with the code `UnknownOutcome` means that the command may still take effect. Sending the same request again resumes the
    command where it left off.
servers:
  - url: http://127.0.0.1:9100
security:
  - token: []
  - certificate: []
paths:
  /:
    get:
      summary: List the available pages as text
      security: []
      responses:
        "200": { description: The list of pages, content: { text/plain: { schema: { type: string } } } }
        "421": { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      summary: Get Prometheus metrics
      security: []
      responses:
        "200": { description: Metrics in the Prometheus text format or OpenMetrics, content: { text/plain: { schema: { type: string } } } }
        "421": { $ref: "#/components/responses/Error" }
  /health/live:
    get:
      summary: Check liveness (200 unless a fault has stopped the node and a restart may help)
      security: []
      responses:
        "200": { description: The node is running, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "503": { description: The node should be restarted, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /health/ready:
    get:
      summary: Check readiness (200 while the node is serving S3 requests)
      security: []
      parameters:
        - { name: reads, in: query, description: Ask only whether the node can serve eventual reads., schema: { type: string, enum: [eventual] } }
      responses:
        "400": { $ref: "#/components/responses/Error" }
        "200": { description: The node is ready, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "503": { description: The node is not ready, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /version:
    get:
      summary: Get the program version
      security: []
      responses:
        "200": { description: The version, content: { application/json: { schema: { $ref: "#/components/schemas/Version" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /metadata/status:
    get:
      summary: Get the cluster status as this node sees it
      security: []
      responses:
        "200": { description: The status, content: { application/json: { schema: { $ref: "#/components/schemas/Status" } } } }
        "404": { $ref: "#/components/responses/Error" }
        "421": { $ref: "#/components/responses/Error" }
  /metadata/lag:
    get:
      summary: Get the replication lag of each member
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The lag of each member, content: { application/json: { schema: { $ref: "#/components/schemas/Lag" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/changes:
    get:
      summary: List changes in log order
      description: |
        To continue, pass the `position` from the response as `after` in the next request, to any node. No change is skipped or
        repeated. `ChangesExpired` means that the changes after that position are no longer retained. `HistoryChanged` means
        that the state was restored from a snapshot. In either case, list the buckets again and continue from the current
        position.
      parameters:
        - { name: after, in: query, description: Return changes after this position. Defaults to the current position., schema: { type: string } }
        - { name: from, in: query, description: Start with the oldest retained change., schema: { type: string, enum: [oldest] } }
        - { name: bucket, in: query, description: Return only changes in this bucket., schema: { type: string } }
        - { name: wait_ms, in: query, description: How long to wait for a change if none is available., schema: { type: integer, minimum: 0, maximum: 30000 } }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { description: At most 1000 changes, content: { application/json: { schema: { $ref: "#/components/schemas/Changes" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/verify:
    get:
      summary: Equivalent to POST with an empty object; kept for older clients
      description: Fails with `CrossSiteRequest` if a browser may have sent the request on behalf of another site.
      deprecated: true
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The result of the comparison, content: { application/json: { schema: { $ref: "#/components/schemas/Verification" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Compare the state of all members at one log index
      description: |
        The leader appends an empty entry, and every member reports the digest of its state at that entry. With `deep`, every
        member also reads all of its records and recomputes the digest, so set a timeout that is long enough. A single node
        reports the damage that it knows of, and with `deep` first reads all of its records and body files.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false, properties: { deep: { type: boolean, default: false } } } } }
      responses:
        "200": { description: The result of the comparison, content: { application/json: { schema: { $ref: "#/components/schemas/Verification" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes:
    post:
      summary: Add a node
      description: |
        Start the node first, with an empty data directory and `metadata.replication.join: true`. It joins as a learner,
        receives the state and the object bodies, and is then promoted to a voter. If it makes no progress for half an hour,
        it is removed again and the request fails with `DidNotCatchUp`.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewNode" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}:
    delete:
      summary: Remove a node permanently
      description: |
        Fails with `LosesQuorum` if too few of the remaining voters are alive, and with `BodiesLacking` if some large object
        would not be held by a majority of them.
      parameters:
        - { $ref: "#/components/parameters/id" }
        - name: force
          in: query
          description: Remove the node even if large objects or the quorum may be lost.
          schema: { type: boolean, default: false }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}/replace:
    post:
      summary: Replace a node with a new one in a single joint configuration change
      description: The new node first catches up as a learner, just as when a node is added.
      parameters:
        - { $ref: "#/components/parameters/id" }
        - { $ref: "#/components/parameters/timeout" }
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewNode" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}/address:
    put:
      summary: Change the address of a member
      parameters:
        - { $ref: "#/components/parameters/id" }
        - { $ref: "#/components/parameters/timeout" }
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Address" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/leadership:
    post:
      summary: Transfer leadership to another node
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Leadership" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/snapshots:
    get:
      summary: Get the progress of a snapshot file or a download
      description: |
        A node keeps its last 16 exports until it restarts, or fewer if the earlier ones list more than 100,000 lost objects
        together. For any other, the response is 404 with the code `NoSnapshot`.
      parameters:
        - { name: export_id, in: query, description: The export's id. Defaults to the export that began last., schema: { type: string } }
        - { name: lost_from, in: query, description: Skip this many entries of the `lost` list., schema: { type: integer, minimum: 0, default: 0 } }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { description: The progress of the export, content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotExport" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Write the state to a snapshot file
      description: |
        The node that receives the request writes the file on its own machine, as the user that it runs as. It first waits until
        it has every write that was acknowledged before the request, and responds once it has started writing. Without a leader,
        the response is 503 with the code `NoLeader`, unless `consistency` is `eventual`. A node that has not received
        any metadata yet answers 503 with `NoState`.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotFile" } } }
      responses:
        "200": { description: The progress of the export, content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotExport" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/snapshots/download:
    post:
      summary: Download a new snapshot
      description: |
        Needs the token or a client certificate even on a loopback address, and is not available through the console. The
        parameters are those of SnapshotFile. The response begins once the node has checked its records. After a later failure,
        the node closes the connection before Content-Length is reached, and GET /metadata/snapshots gives the reason.
        The response header `Snapshot-Export-Id` has the `export_id` to ask for.
        An unreadable object or a refused claim fails the download, unless the request has `skip_lost=true` or the header
        `Snapshot-Incomplete: accept`. The response then marks such a file with `Snapshot-Incomplete: true`. If it breaks off
        and the reason says `repeatable`, repeat the request.
      parameters:
        - { name: with_data, in: query, schema: { type: boolean, default: true } }
        - { name: self_contained, in: query, schema: { type: boolean, default: false } }
        - { name: skip_lost, in: query, schema: { type: boolean } }
        - { name: without_copy, in: query, schema: { type: boolean, default: false } }
        - { name: without_claim, in: query, schema: { type: boolean, default: false } }
        - { name: rate_mib, in: query, schema: { type: integer, minimum: 1, maximum: 100000, default: 32 } }
        - { name: consistency, in: query, schema: { type: string, enum: [linearizable, eventual], default: linearizable } }
        - { name: upload_mark, in: query, description: "A random value in the user metadata of the multipart upload that will store the snapshot. If this cluster has that upload, the request fails with InvalidPath.", schema: { type: string, maxLength: 64 } }
      requestBody:
        description: For a differential snapshot, the description of its base (formats/backup.md).
        content: { application/octet-stream: { schema: { type: string } } }
      responses:
        "200": { description: The snapshot file, content: { application/octet-stream: { schema: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/snapshots/confirm:
    post:
      summary: Record a stored download as the last good backup
      description: Needs the same credentials as a download. A node remembers its last 16 complete downloads until it restarts.
      parameters:
        - { name: id, in: query, description: The snapshot's id. Defaults to the download that began last., schema: { type: string } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/extractions:
    post:
      summary: Perform one step of `rustfs-admin metadata snapshot extract`
      description: |
        Needs the same credentials as a download. A step creates a missing bucket, looks at keys, checks quotas, tests a wrapped data key, writes one
        version as a backup has stored it, or reads a body that a backup has left in an outside store. The bodies hold stored records,
        and are meant only for rustfs-admin of the same release. `409 Refused` concerns only this step.
      requestBody:
        required: true
        content: { application/octet-stream: { schema: { type: string } } }
      responses:
        "200": { description: The result of the step, content: { application/octet-stream: { schema: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/restores/upload:
    post:
      summary: Upload a snapshot, and restore the whole cluster or single node from it
      description: |
        Needs the same credentials as a download, and a Content-Length. The node keeps a temporary copy in its kv_path, and
        responds once the restore has started. GET /metadata/restores reports the outcome.
      parameters:
        - { name: base_bytes, in: query, description: The size of the base that follows a differential snapshot in the body., schema: { type: integer, minimum: 0, default: 0 } }
        - { name: skip_lost, in: query, schema: { type: boolean, default: false } }
      requestBody:
        required: true
        content: { application/octet-stream: { schema: { type: string } } }
      responses:
        "200": { description: The progress of the restore, content: { application/json: { schema: { $ref: "#/components/schemas/Restore" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/restores:
    get:
      summary: Get the progress of the most recent restore
      parameters:
        - { $ref: "#/components/parameters/timeout" }
        - { name: lost_from, in: query, description: The position in the list of lost objects at which `lost` starts., schema: { type: integer, minimum: 0 } }
        - { name: revoked_from, in: query, description: The position at which `revoked` starts., schema: { type: integer, minimum: 0 } }
      responses:
        "200": { description: The progress of the restore, content: { application/json: { schema: { $ref: "#/components/schemas/Restore" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Restore the state of the whole cluster or single node from a snapshot file
      description: >-
        The file must be on the machine of the node that receives the request. The node responds once the restore has started.
        The state does not change until the restore completes.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RestoreFile" } } }
      responses:
        "200": { description: The progress of the restore, content: { application/json: { schema: { $ref: "#/components/schemas/Restore" } } } }
        default: { $ref: "#/components/responses/Error" }
  /buckets:
    get:
      summary: List the buckets of all accounts, with their sizes and settings
      parameters:
        - { name: after, in: query, description: The `next` value from the previous response., schema: { type: string } }
      responses:
        "200": { description: At most 1000 buckets in name order, content: { application/json: { schema: { $ref: "#/components/schemas/Buckets" } } } }
        default: { $ref: "#/components/responses/Error" }
  /buckets/{id}/info:
    get:
      summary: Get the size and settings of a bucket
      parameters:
        - { name: id, in: path, required: true, description: The name of the bucket., schema: { type: string } }
      responses:
        "200": { description: The bucket with its lifecycle rules, content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } } }
        default: { $ref: "#/components/responses/Error" }
  /buckets/rewind:
    post:
      summary: Rewind keys in a bucket to their state at an earlier time
      description: |
        Each request processes up to 1,000 keys or runs for a few seconds, unless an object is very large. To continue, send the
        response's `next` as `after`, together with its `index`, until a response has no `next`. A request is safe to retry,
        whatever its outcome. Objects written after the log entry `index` are left unchanged.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RewindRequest" } } }
      responses:
        "200": { description: "The outcome for each key, or the expected outcome in a dry run.", content: { application/json: { schema: { $ref: "#/components/schemas/Rewind" } } } }
        default: { $ref: "#/components/responses/Error" }
  /quotas:
    get:
      summary: List all quotas and their use
      responses:
        "200": { description: The quotas of accounts and then those of buckets, content: { application/json: { schema: { $ref: "#/components/schemas/Quotas" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Set or remove the limits of a bucket or an account
      description: |
        A limit that is omitted keeps its value, and `null` removes it. A limit may be below the current use. If two requests
        for the same quota overlap, the later one decides all limits.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/QuotaChange" } } }
      responses:
        "200": { description: The quota after the change, content: { application/json: { schema: { $ref: "#/components/schemas/Quota" } } } }
        default: { $ref: "#/components/responses/Error" }
  /leases:
    get:
      summary: List the leases of all accounts, oldest first
      parameters:
        - { name: after, in: query, description: The `next` value from the previous response., schema: { type: integer } }
      responses:
        "200": { description: At most 1000 leases, content: { application/json: { schema: { $ref: "#/components/schemas/Leases" } } } }
        default: { $ref: "#/components/responses/Error" }
  /leases/{id}:
    get:
      summary: Get a lease without renewing it
      parameters:
        - { name: id, in: path, required: true, description: The id of the lease., schema: { type: integer } }
      responses:
        "200": { description: The lease with all its objects, content: { application/json: { schema: { $ref: "#/components/schemas/Lease" } } } }
        default: { $ref: "#/components/responses/Error" }
    delete:
      summary: Revoke a lease and delete its objects
      parameters:
        - { name: id, in: path, required: true, description: The id of the lease., schema: { type: integer } }
      responses:
        "200": { description: The number of deleted objects, content: { application/json: { schema: { $ref: "#/components/schemas/Removed" } } } }
        default: { $ref: "#/components/responses/Error" }
  /released:
    get:
      summary: List the queues of released external bodies
      responses:
        "200": { description: The queues that are not empty, content: { application/json: { schema: { $ref: "#/components/schemas/Released" } } } }
        default: { $ref: "#/components/responses/Error" }
  /released/discard:
    post:
      summary: Discard entries of a queue that no program will read
      description: |
        The external store is never told to free these bodies. Each request removes up to 1,000 entries, so repeat it until
        `removed` is 0. A request is safe to retry. It fails with `Busy` during the census.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Discard" } } }
      responses:
        "200": { description: The number of discarded entries, content: { application/json: { schema: { $ref: "#/components/schemas/Removed" } } } }
        default: { $ref: "#/components/responses/Error" }
  /lifecycle:
    get:
      summary: Get the progress of lifecycle rules as this node sees it
      responses:
        "200": { description: The status with all buckets that have rules, content: { application/json: { schema: { $ref: "#/components/schemas/Lifecycle" } } } }
        default: { $ref: "#/components/responses/Error" }
  /lifecycle/pause:
    post:
      summary: Stop applying lifecycle rules in all buckets
      description: |
        Nothing expires after the response. The pause survives restarts and leader changes.
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /lifecycle/resume:
    post:
      summary: Apply lifecycle rules again
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /lifecycle/confirm-clock:
    post:
      summary: Confirm that the server's clock is right
      description: |
        Expiry and retentions follow the clock from now on, however far it has jumped. This can delete objects and end
        retentions. Fails with `Refused` if `time` is more than ten minutes from the server's time.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/ClockConfirmation" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /lifecycle/preview:
    post:
      summary: Show what one pass of lifecycle rules would delete
      description: |
        Nothing is changed. To continue, send the response's `next` as `after`, and its `at` instead of `in_days`, until a
        response has no `next`. Add up the counts of all responses. The request body can have up to 8 MiB.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/LifecyclePreviewRequest" } } }
      responses:
        "200": { description: The findings in this part of the bucket, content: { application/json: { schema: { $ref: "#/components/schemas/LifecyclePreview" } } } }
        default: { $ref: "#/components/responses/Error" }
  /encryption:
    get:
      summary: Get this node's encryption keys and its problems with them
      responses:
        "200": { description: The names and versions of the keys, content: { application/json: { schema: { $ref: "#/components/schemas/EncryptionStatus" } } } }
        default: { $ref: "#/components/responses/Error" }
  /encryption/usage:
    get:
      summary: Count the object versions and uploads that depend on each key
      description: The request reads the metadata of every object in one snapshot, so it takes long in a large store.
      responses:
        "200": { description: The keys in use, content: { application/json: { schema: { $ref: "#/components/schemas/KeyUsage" } } } }
        default: { $ref: "#/components/responses/Error" }
  /encryption/rewrap:
    post:
      summary: Move up to 500 encrypted objects to the current keys
      description: To continue, send the response's `next` as `after`, until a response has no `next`. A request is safe to retry.
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false, properties: { after: { type: string } } } } }
      responses:
        "200": { description: What this request did, content: { application/json: { schema: { $ref: "#/components/schemas/Rewrap" } } } }
        default: { $ref: "#/components/responses/Error" }
  /stores:
    get:
      summary: Get the state of the outside stores, the cache and the moves
      responses:
        "200": { description: The state as this node sees it, content: { application/json: { schema: { $ref: "#/components/schemas/Outside" } } } }
        default: { $ref: "#/components/responses/Error" }
  /stores/{id}/check:
    post:
      summary: Test an outside store from this node
      description: |
        The node writes, reads, lists and deletes a few objects below `check/`. A failed check also returns 200.
      parameters:
        - { name: id, in: path, required: true, description: The name of the outside store., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { description: The steps up to the first failure, content: { application/json: { schema: { $ref: "#/components/schemas/StoreCheck" } } } }
        default: { $ref: "#/components/responses/Error" }
  /stores/{id}/scrub:
    post:
      summary: Look for missing, damaged and stray segments
      description: |
        The response comes when the whole store has been listed. The scrub deletes nothing.
      parameters:
        - { name: id, in: path, required: true, description: The name of the outside store., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { description: The findings, content: { application/json: { schema: { $ref: "#/components/schemas/Scrub" } } } }
        default: { $ref: "#/components/responses/Error" }
  /stores/{id}/sweep:
    post:
      summary: Delete the stray segments in the cluster's own lineage
      description: |
        A copy of the data directories loses the bodies that it wrote. It is `Refused` if the store shows that there is one.
      parameters:
        - { name: id, in: path, required: true, description: The name of the outside store., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /stores/{id}/confirm-deletion:
    post:
      summary: Let the leader delete more than half of a store's bodies at once
      description: It applies to one round, which starts now. Claims and `keep_days` still count.
      parameters:
        - { name: id, in: path, required: true, description: The name of the outside store., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /stores/{id}/confirm-bucket:
    post:
      summary: Go on with this node's bucket, although it is an outdated copy
      description: Nodes that use another bucket then refuse uploads.
      parameters:
        - { name: id, in: path, required: true, description: The name of the outside store., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /claims:
    get:
      summary: List the claims and lineages in all outside stores
      responses:
        "200": { description: Those of all clusters that share the stores, content: { application/json: { schema: { $ref: "#/components/schemas/Claims" } } } }
        default: { $ref: "#/components/responses/Error" }
  /claims/drop:
    post:
      summary: Drop a claim in all outside stores
      description: |
        The bodies that only this claim keeps will be deleted. The claim of a running cluster is `Refused`.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/ClaimName" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /lineages/{id}/adopt:
    post:
      summary: Take over the bodies of a lineage
      description: |
        Those that this cluster does not use are deleted after `keep_days`. It is `Refused` while others claim the lineage.
      parameters:
        - { name: id, in: path, required: true, description: 32 hexadecimal digits., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /buckets/{id}/place:
    get:
      summary: Get the place of a bucket's new large bodies
      parameters:
        - { name: id, in: path, required: true, description: The name of the bucket., schema: { type: string } }
      responses:
        "200": { description: The place, content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Set the place of a bucket's large bodies
      description: |
        A store that fails its check is refused with `StoreCheckFailed`. A move continues in the background, and has finished
        when `moves.pending` is 0 and `moves.buckets` is empty. The request is safe to retry.
      parameters:
        - { name: id, in: path, required: true, description: The name of the bucket., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/PlaceChange" } } }
      responses:
        "200": { description: The new place, content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        default: { $ref: "#/components/responses/Error" }
  /default-place:
    get:
      summary: Get the place for buckets that have none of their own
      responses:
        "200": { description: The place, content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Set the place for buckets that have none of their own
      description: |
        It works as for a bucket. `move` starts a move for each of those buckets.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/PlaceChange" } } }
      responses:
        "200": { description: The new place, content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        default: { $ref: "#/components/responses/Error" }
  /iam:
    post:
      summary: Perform an AWS IAM API action
      description: |
        The actions, parameters and results are those of IAM (version 2010-05-08) and STS. Actions run as the account's root
        user, which has full access. CreateAccessKey also accepts `AccessKeyId`, `SecretAccessKey`, `ExpirationDate` and
        `Description`. ListAccessKeys also returns each key's `LastUsedDate`, or else the time `UnusedSince` from which it is known
        to be unused. Both are missing until all nodes are upgraded.

        `ResetSealingKey` is an extension that takes no parameters. Use it after the master key has been lost. It invalidates
        the access keys of all users in every account, and all sessions.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Access" } } }
      responses:
        "200": { description: The action succeeded., content: { application/json: { schema: { $ref: "#/components/schemas/AccessResult" } } } }
        default:
          description: The action did not complete. The code gives the reason.
          content: { application/json: { schema: { $ref: "#/components/schemas/AccessError" } } }
  /autopilot:
    get:
      summary: Get the autopilot's plan, next step and decisions
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Autopilot" } } } }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/plan:
    post:
      summary: Set or change the plan
      description: An omitted field keeps its value. The first plan needs `voters`. Lowering their number makes the surplus voters learners. Returns 409 if the plan changes at the same time.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/pause:
    post:
      summary: Pause the autopilot
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Pause" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/resume:
    post:
      summary: End a pause
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/off:
    post:
      summary: Delete the plan
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/tokens:
    get:
      summary: List the join tokens that are not revoked
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/JoinTokens" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Create a join token
      description: Only this response contains the secret.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewJoinToken" } } }
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/JoinToken" } } } }
        default: { $ref: "#/components/responses/Error" }
  /autopilot/tokens/{id}:
    delete:
      summary: Revoke a join token
      description: Nodes that have joined with it stay.
      parameters: [{ name: id, in: path, required: true, schema: { type: string, minLength: 12, maxLength: 12 } }, { $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /join:
    post:
      summary: Join the cluster as a learner
      description: A new node sends this itself. Repeating it for the same incarnation returns the same id.
      security: [{ joinToken: [] }]
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Join" } } }
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Joined" } } } }
        default: { $ref: "#/components/responses/Error" }
  /sites:
    get:
      summary: List the sites as this node sees them
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Sites" } } } }
        default: { $ref: "#/components/responses/Error" }
  /sites/switch:
    post:
      summary: Move the votes and the leadership to a site
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Switch" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /sites/promote:
    post:
      summary: Make the survivors a new cluster, or preview the loss
      description: |
        Send it to a survivor. With `accept_loss`, repeat it until the stage is `done`. The survivors restart on the way, so
        expect dropped connections, and 409 with the code `Busy` or `NodeUnreachable`. Stop at `Refused`.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Promote" } } }
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Promotion" } } } }
        default: { $ref: "#/components/responses/Error" }
  /sites/lost:
    get:
      summary: List the objects whose bodies were lost in a promotion
      parameters: [{ name: from, in: query, description: Skip this many objects., schema: { type: integer, minimum: 0 } }]
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/LostBodies" } } } }
        default: { $ref: "#/components/responses/Error" }
  /diagnosis:
    get:
      summary: Collect a report from every member, for `rustfs-admin doctor`
      description: Needs no quorum. Waits at most 10 seconds for the other members, and leaves out those that do not answer.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Diagnosis" } } } }
        default: { $ref: "#/components/responses/Error" }
  /trace:
    post:
      summary: Poll the members for their finished requests
      description: |
        Needs the token or a client certificate, even on a loopback address, but no quorum. Waits 2 seconds for the other members.
        The first poll starts a trace. Polls with the same id, filters, credentials and client address continue it, through any
        node. It ends with `stop`, or 15 seconds after the last poll.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/TracePoll" } } }
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Trace" } } } }
        default: { $ref: "#/components/responses/Error" }
  /workers:
    get:
      summary: List this node's background workers
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Workers" } } } }
        default: { $ref: "#/components/responses/Error" }
  /mirrors:
    get:
      summary: List the mirrors, with the leader's figures
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Mirrors" } } } }
        default: { $ref: "#/components/responses/Error" }
  /mirrors/{id}/compare:
    post:
      summary: Compare about 1,000 keys of a mirror's bucket with their copies
      description: |
        Nothing is changed. To continue, send the response's `next` as `after`, until a response has no `next`. If keys differ,
        the node waits up to 10 seconds for the mirror to catch up, and compares them again. A request takes long if it has to
        read large objects. `409 ComparisonFailed` means that one of the two sides cannot be read.
      parameters:
        - { name: id, in: path, required: true, description: The name of the mirror., schema: { type: string } }
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false, properties: { after: { type: string } } } } }
      responses:
        "200": { description: The findings in this part of the bucket, content: { application/json: { schema: { $ref: "#/components/schemas/MirrorComparison" } } } }
        default: { $ref: "#/components/responses/Error" }
  /tenants:
    get:
      summary: List weights, and the tenants' requests on this node
      responses:
        "200": { description: The result, content: { application/json: { schema: { $ref: "#/components/schemas/Tenants" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Set a tenant's weight
      description: Specify exactly one of `user`, `role` and `bucket`. The tenant must exist, unless the weight is null.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/TenantChange" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}/drain:
    post:
      summary: Make a node fail its readiness check until it restarts
      parameters: [{ $ref: "#/components/parameters/id" }, { $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      summary: End a drain
      parameters: [{ $ref: "#/components/parameters/id" }, { $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
components:
  securitySchemes:
    token: { type: http, scheme: bearer }
    joinToken: { type: http, scheme: bearer }
    certificate: { type: mutualTLS }
  parameters:
    id:
      name: id
      in: path
      required: true
      description: The id of a node.
      schema: { $ref: "#/components/schemas/NodeID" }
    timeout:
      name: timeout_ms
      in: query
      description: >-
        After this many milliseconds, the request returns `UnknownOutcome`. An operation that has already started continues.
      schema: { type: integer, minimum: 1, maximum: 86400000, default: 60000 }
  responses:
    Done:
      description: The operation succeeded.
      content: { application/json: { schema: { $ref: "#/components/schemas/Outcome" } } }
    Error:
      description: The operation did not complete. The code gives the reason.
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
  schemas:
    Access:
      type: object
      required: [action]
      additionalProperties: false
      properties:
        action: { type: string, description: "The name of the action, such as CreateUser." }
        parameters: { type: object, additionalProperties: { type: string }, description: "The parameters under their IAM names, such as UserName or Tags.member.1.Key." }
        account: { type: string, description: "The canonical id, display name or number of a configured account. Defaults to the root account." }
    AccessResult:
      type: object
      additionalProperties: true
      description: >-
        The result of the action, with IAM's field names. Lists are arrays, and times are strings such as 2030-12-31T23:59:59Z.
    AccessError:
      type: object
      required: [code, message]
      additionalProperties: false
      properties:
        code: { type: string, description: "An IAM error code, NoSuchAccount, or one of the codes of Error." }
        message: { type: string }
    SnapshotFile:
      type: object
      additionalProperties: false
      properties:
        path: { type: string, description: The absolute path of a file that does not exist yet. The default is a new file in the node's data directory. }
        with_data: { type: boolean, default: true, description: Include the bodies of objects larger than 128 KiB. }
        skip_lost: { type: boolean, description: "By default, objects that cannot be read are left out, and the export ends as failed although the file is written. With true, it ends as done. With false, no file is written." }
        self_contained: { type: boolean, default: false, description: "Include all bodies, also those in outside stores." }
        without_copy: { type: boolean, default: false, description: "Save the store's files as they are. This needs no room in `kv_path`, but the file may include deleted content." }
        without_claim: { type: boolean, default: false, description: "Take no claim, so that outside stores may be down. The file may become unusable after keep_days." }
        rate_mib: { type: integer, minimum: 1, maximum: 100000, description: Write at most this many MiB per second. }
        consistency: { type: string, enum: [linearizable, eventual], default: linearizable, description: "With eventual, the file contains the node's local state, which may lack the latest writes. No leader is required in that case." }
    SnapshotExport:
      type: object
      required: [path, with_data, state, bytes_done, bytes_total]
      additionalProperties: false
      properties:
        export_id: { type: string, description: Identifies this export at its node from the start. Nodes of release 1.0.0 omit it. }
        path: { type: string }
        with_data: { type: boolean }
        state: { type: string, enum: [running, done, failed] }
        index: { type: integer, minimum: 0, description: The index of the last log entry that the file includes. }
        bytes_done: { type: integer, minimum: 0 }
        bytes_total: { type: integer, minimum: 0, description: "0 until the total is known." }
        id: { type: string, description: Identifies the file's contents. Present once the file is complete. }
        error: { type: string, description: "The reason for the failure. If id is present too, the file was written, but is incomplete." }
        repeatable: { type: boolean, description: A download broke off at a body that cannot be read. This node's next one leaves that out. }
        claim: { type: string, description: The claim that keeps the file's bodies in outside stores. Present once the file is complete. }
        carries_master_key: { type: boolean, description: Whether the file has the generated master key. Absent if it needs none but those in the configuration. }
        bodies_omitted: { type: integer, minimum: 1, description: The number of large bodies omitted from a file written without data. }
        lost_count: { type: integer, minimum: 1, description: The number of objects that were left out because they cannot be read. Present once the file is written. }
        lost:
          type: array
          description: Up to 500 of the skipped objects, starting at lost_from. Not included in the cluster status.
          items:
            type: object
            required: [bucket, key, size]
            additionalProperties: false
            properties:
              bucket: { type: string }
              key: { type: string }
              size: { type: integer, minimum: 0 }
              version_id: { type: string }
              upload_id: { type: string, description: "For a part of an incomplete upload, this field and part_number replace version_id." }
              part_number: { type: integer, minimum: 1 }
    RestoreFile:
      type: object
      required: [path]
      additionalProperties: false
      properties:
        path: { type: string, description: The absolute path of the snapshot file. }
        base: { type: string, description: The absolute path of the full snapshot that a differential one needs. }
        skip_lost: { type: boolean, description: "List the objects whose bodies or keys are missing everywhere, and restore the rest." }
    Restore:
      type: object
      required: [path, state, bytes_done, bytes_total]
      additionalProperties: false
      properties:
        path: { type: string }
        state: { type: string, enum: [running, done, failed] }
        phase: { type: string, enum: [verifying, comparing, sending, applying], description: "The current phase, while the restore is running." }
        id: { type: string, description: Identifies the snapshot. Present once it is known. }
        bytes_done: { type: integer, minimum: 0, description: The bytes processed in the current phase. }
        bytes_total: { type: integer, minimum: 0, description: "0 if the total is not known." }
        entry: { type: integer, minimum: 1, description: The log entry at which the snapshot's state took effect. Present once the restore is done. }
        lifecycle_paused: { type: boolean, description: Present once the restore is done if the snapshot has lifecycle rules. They stay paused until you resume them. }
        locked_keys: { type: integer, minimum: 1, description: The number of users' access keys that no master key opens. }
        unmarked_stores: { type: array, items: { type: string }, description: The outside stores that counted as empty because their bucket lacks the marker. }
        store_notices: { type: array, items: { type: string }, description: What became of the outside stores of a self-contained snapshot. }
        loss_claim: { type: string, description: The claim that keeps the outside bodies of the lost objects if they come back. }
        revoked_count: { type: integer, minimum: 1, description: "The number of keys, identities and buckets whose access was changed since the snapshot." }
        revoked:
          type: array
          description: Up to 10,000 of those, starting at revoked_from. Neither this nor their number is in the cluster status.
          items:
            type: object
            required: [kind, name, outcome]
            additionalProperties: false
            properties:
              kind: { type: string, enum: [key, user, group, role, policy, account, bucket, cluster] }
              account: { type: string }
              name: { type: string }
              outcome: { type: string, enum: [disabled, kept, returned], description: "It is disabled, keeps its current permissions or secret, or is a deleted bucket that has its old policy again." }
        bodies_rescued: { type: integer, minimum: 1, description: The number of bodies that were taken from another place than the one in the snapshot. }
        lost_count: { type: integer, minimum: 1, description: The number of objects without a body or a key. Present once the restore is done. }
        lost:
          type: array
          description: Up to 500 of those objects, starting at lost_from. Not included in the cluster status.
          items:
            type: object
            required: [bucket, key, size]
            additionalProperties: false
            properties:
              bucket: { type: string }
              key: { type: string }
              size: { type: integer, minimum: 0 }
              version_id: { type: string }
              upload_id: { type: string }
              part_number: { type: integer, minimum: 1 }
              key_missing: { type: boolean, description: "Present if the object was kept, and only its encryption key is missing." }
        error_code: { type: string, enum: [InvalidFile, NoSpace, ClusterVersion, BodiesMissing, BodiesCollected, KeysMissing, OutsideStore, ObjectLocked, Refused, UnknownOutcome, Stopping, Busy, Failed], description: "The reason for the failure. With UnknownOutcome, the restore may have taken effect or may still do so. With any other code, nothing has changed." }
        error: { type: string, description: A human-readable reason for the failure. }
    Buckets:
      type: object
      required: [buckets]
      additionalProperties: false
      properties:
        buckets: { type: array, items: { $ref: "#/components/schemas/Bucket" } }
        next: { type: string, description: "Present if more buckets follow." }
    Bucket:
      type: object
      required: [name, owner, owner_id, created, bytes, objects, versions, versioning, public, object_lock]
      additionalProperties: false
      properties:
        name: { type: string }
        owner: { type: string, description: "The account's display name." }
        owner_id: { type: string, description: "The account's canonical id." }
        created: { type: string }
        bytes: { type: integer, minimum: 0, description: "The size of all versions." }
        objects: { type: integer, minimum: 0 }
        versions: { type: integer, minimum: 0, description: "Includes delete markers." }
        versioning: { type: string, enum: [unversioned, enabled, suspended] }
        public: { type: boolean, description: "Its policy or ACL grants access to everyone, and no public access block overrides that." }
        object_lock: { type: boolean }
        default_retention: { $ref: "#/components/schemas/DefaultRetention" }
        encryption: { type: string, enum: [SSE-S3, SSE-KMS], description: "The default encryption." }
        encryption_key: { type: string }
        place: { type: string, description: "The outside store that gets its new large bodies, or `local` if that is the bucket's own place." }
        quota: { $ref: "#/components/schemas/Quota" }
        account_quota: { $ref: "#/components/schemas/Quota" }
        lifecycle: { $ref: "#/components/schemas/LifecycleBucket" }
        lifecycle_rules: { type: array, items: { $ref: "#/components/schemas/LifecycleRule" }, description: "Omitted in the list of buckets." }
    DefaultRetention:
      type: object
      required: [mode]
      additionalProperties: false
      properties:
        mode: { type: string, enum: [GOVERNANCE, COMPLIANCE] }
        days: { type: integer, minimum: 0 }
        years: { type: integer, minimum: 0 }
    Quotas:
      type: object
      required: [quotas]
      additionalProperties: false
      properties:
        quotas: { type: array, items: { $ref: "#/components/schemas/Quota" } }
    Coordination:
      type: object
      required: [leases, expired_leases, released_bodies, census_running]
      additionalProperties: false
      properties:
        leases: { type: integer }
        expired_leases: { type: integer }
        released_bodies: { type: integer, description: "The total length of all queues." }
        part_tasks: { type: integer, description: "Objects and uploads whose parts wait for background work, counted up to 1,000." }
        census_running: { type: boolean, description: "External bodies from before an upgrade are being counted. Queues deliver nothing until then." }
    Lease:
      type: object
      required: [id, account, holder, ttl_ms, remaining_ms, object_count, objects]
      additionalProperties: false
      properties:
        id: { type: integer }
        account: { type: string, description: "The display name, or the canonical id if no name identifies the account." }
        holder: { type: string, description: "Who made the change. docs/reference/watch.md lists the forms." }
        user: { type: string, description: "Whom it counts against: ACCOUNT/user/ID, ACCOUNT/role/ID, or * for a root user's federated users." }
        ttl_ms: { type: integer }
        remaining_ms: { type: integer }
        object_count: { type: integer }
        objects: { type: array, items: { $ref: "#/components/schemas/LeasedObject" }, description: "A list of leases includes only the first object of each." }
    LeasedObject:
      type: object
      required: [bucket, key, revision]
      additionalProperties: false
      properties:
        bucket: { type: string }
        key: { type: string }
        revision: { type: integer }
    Leases:
      type: object
      required: [leases]
      additionalProperties: false
      properties:
        leases: { type: array, items: { $ref: "#/components/schemas/Lease" } }
        next: { type: integer, description: "Present if there may be more leases." }
    Released:
      type: object
      required: [queues, revision, census_running]
      additionalProperties: false
      properties:
        queues: { type: array, items: { $ref: "#/components/schemas/ReleaseQueue" } }
        revision: { type: integer, description: "The cluster's revision when the queues were read." }
        census_running: { type: boolean, description: "External bodies from before an upgrade are being counted. Queues deliver nothing until then." }
    ReleaseQueue:
      type: object
      required: [bucket, account, account_id, length, bucket_deleted]
      additionalProperties: false
      properties:
        bucket: { type: string }
        account: { type: string, description: "The display name, or the canonical id if no name identifies the account." }
        account_id: { type: string, description: "The canonical id." }
        length: { type: integer }
        bucket_deleted: { type: boolean, description: "The account no longer has a bucket with this name." }
        oldest_age_seconds: { type: integer, description: "Absent during the census." }
    Discard:
      type: object
      required: [bucket, account_id, revision]
      additionalProperties: false
      properties:
        bucket: { type: string }
        account_id: { type: string, description: "The canonical id." }
        revision: { type: integer, description: "The revision from GET /released. Bodies released after it are kept." }
    Removed:
      type: object
      required: [removed]
      additionalProperties: false
      properties:
        removed: { type: integer }
    Quota:
      type: object
      description: The use is present as long as there is a limit.
      required: [scope, name]
      additionalProperties: false
      properties:
        scope: { type: string, enum: [bucket, account] }
        name: { type: string, description: "The bucket's name, or the account's display name. The canonical id if that name is ambiguous or unknown." }
        max_bytes: { type: integer, minimum: 0 }
        max_objects: { type: integer, minimum: 0 }
        used_bytes: { type: integer, minimum: 0, description: "All versions, and the parts of unfinished uploads." }
        used_objects: { type: integer, minimum: 0, description: "Current objects and unfinished uploads." }
        max_metadata_bytes: { type: integer, minimum: 0, description: "The allowance, if an operator has chosen one." }
        allowance_bytes: { type: integer, minimum: 0, description: "The allowance in force, from cluster version 14 on. It limits each of the next two." }
        used_metadata_bytes: { type: integer, minimum: 0 }
        used_request_bytes: { type: integer, minimum: 0, description: "The lasting records of an account's request ids." }
        counting: { type: boolean, description: "The metadata from before the allowance is not included yet." }
    QuotaChange:
      type: object
      description: Needs either `bucket` or `account`, and at least one limit.
      additionalProperties: false
      properties:
        bucket: { type: string }
        account: { type: string, description: "A display name, an account number or a canonical id." }
        max_bytes: { type: integer, minimum: 0, nullable: true }
        max_objects: { type: integer, minimum: 0, nullable: true }
        max_metadata_bytes: { type: integer, minimum: 0, nullable: true, description: "`null` restores the default." }
    Lifecycle:
      type: object
      required: [paused, enabled, in_charge, day_seconds, clock, totals, bucket_count, pending_count]
      additionalProperties: false
      properties:
        paused: { type: boolean }
        enabled: { type: boolean, description: "The value of lifecycle.enabled on this node." }
        in_charge: { type: boolean, description: "This node applies the rules: it is the leader, or a single node." }
        day_seconds: { type: integer, minimum: 0 }
        clock: { $ref: "#/components/schemas/LifecycleClock" }
        totals: { $ref: "#/components/schemas/LifecycleTotals" }
        bucket_count: { type: integer, minimum: 0, description: "Buckets that have rules." }
        pending_count: { type: integer, minimum: 0, description: "Buckets whose pass is due or running." }
        spared_count: { type: integer, minimum: 1, description: "Expired versions that this node has kept since it started because their successors were unreadable, counted in each pass. Omitted if there were none." }
        buckets: { type: array, items: { $ref: "#/components/schemas/LifecycleBucket" }, description: "Omitted in the cluster status." }
    LifecycleClock:
      type: object
      required: [time, gap_seconds, in_doubt]
      additionalProperties: false
      properties:
        time: { type: string, description: "The server's time." }
        trusted: { type: string, description: "The time that expiry and retentions follow. Absent while the clocks of a majority are unknown." }
        mark: { type: string, description: "The last time that was stored. Absent until a bucket has had lifecycle rules or object lock." }
        gap_seconds: { type: integer, minimum: 0, description: "How far the trusted time is behind the server's time or the mark." }
        in_doubt: { type: boolean, description: "The gap exceeds ten minutes." }
    ClockConfirmation:
      type: object
      required: [time]
      additionalProperties: false
      properties:
        time: { type: string, description: "The time that the caller knows to be right." }
    LifecycleTotals:
      type: object
      required: [objects, noncurrent_versions, delete_markers, uploads, bytes]
      additionalProperties: false
      properties:
        objects: { type: integer, minimum: 0, description: "Current objects that were deleted, or hidden by a delete marker." }
        noncurrent_versions: { type: integer, minimum: 0 }
        delete_markers: { type: integer, minimum: 0 }
        uploads: { type: integer, minimum: 0 }
        bytes: { type: integer, minimum: 0, description: "The size of the versions and parts that were permanently deleted." }
    LifecycleBucket:
      type: object
      required: [bucket, state, totals]
      additionalProperties: false
      properties:
        bucket: { type: string }
        state: { type: string, enum: [due, running, done, skipped], description: "A bucket is skipped while it is read through from another server." }
        started: { type: string, description: "The start of the latest pass under the present rules." }
        finished: { type: string, description: "The end of the last complete pass." }
        key: { type: string, description: "Where a running pass continues." }
        totals: { $ref: "#/components/schemas/LifecycleTotals" }
    LifecycleRule:
      type: object
      required: [id, enabled, filter, actions]
      additionalProperties: false
      properties:
        id: { type: string }
        enabled: { type: boolean }
        filter: { type: string, description: "In words." }
        actions: { type: string, description: "In words." }
    LifecyclePreviewRequest:
      type: object
      required: [bucket]
      additionalProperties: false
      properties:
        bucket: { type: string }
        rules: { type: string, description: "Rules to use instead of the bucket's: S3's XML, or the JSON of the AWS CLI or mc, as a string." }
        rule: { type: string, description: "Use only the rule with this id, even if it is disabled." }
        at: { type: string, description: "The time of the pass. Defaults to the server's time." }
        in_days: { type: integer, minimum: 0, maximum: 36500, description: "The time of the pass in lifecycle days from now, instead of `at`." }
        limit: { type: integer, minimum: 0, maximum: 1000, default: 100, description: "The most items to list. The totals count all of them." }
        scan_limit: { type: integer, minimum: 1, maximum: 100000, default: 100000, description: "How many versions and uploads to read. A response always covers whole keys." }
        after: { type: string, description: "The `next` value from the previous response." }
    LifecyclePreview:
      type: object
      required: [at, items, totals, scanned, locked, disabled_rules]
      additionalProperties: false
      properties:
        at: { type: string }
        items: { type: array, items: { $ref: "#/components/schemas/LifecycleItem" } }
        totals: { $ref: "#/components/schemas/LifecycleTotals" }
        scanned: { type: integer, minimum: 0 }
        locked: { type: integer, minimum: 0, description: "Expired versions that stay because they are locked." }
        transitions: { type: integer, minimum: 1, description: "Versions that would get another storage class." }
        disabled_rules: { type: integer, minimum: 0, description: "Rules that were left out because they are disabled." }
        next: { type: string }
    LifecycleItem:
      type: object
      required: [action, key, bytes, rule]
      additionalProperties: false
      properties:
        action: { type: string, enum: [delete, add_delete_marker, delete_version, remove_delete_marker, abort_upload, transition] }
        storage_class: { type: string, description: "The target of a transition." }
        key: { type: string }
        version_id: { type: string }
        bytes: { type: integer, minimum: 0 }
        rule: { type: string }
    KeyVersion:
      type: object
      required: [source, name, version]
      additionalProperties: false
      properties:
        source: { type: string, enum: [built-in, keyring, vault] }
        name: { type: string }
        version: { type: string, description: "A fingerprint, or Vault's version such as v2." }
    EncryptionStatus:
      type: object
      required: [current_keys, other_keys, uses_built_in_key, problems]
      additionalProperties: false
      properties:
        default_key: { $ref: "#/components/schemas/KeyVersion" }
        current_keys: { type: array, items: { $ref: "#/components/schemas/KeyVersion" }, description: The keyring's other keys for new objects. }
        other_keys: { type: array, items: { $ref: "#/components/schemas/KeyVersion" }, description: Keys that only decrypt. }
        uses_built_in_key: { type: boolean }
        problems: { type: array, items: { type: string } }
    KeyUsage:
      type: object
      required: [keys]
      additionalProperties: false
      properties:
        keys:
          type: array
          items:
            type: object
            required: [key, versions, uploads, outdated]
            additionalProperties: false
            properties:
              key: { $ref: "#/components/schemas/KeyVersion" }
              versions: { type: integer }
              uploads: { type: integer }
              outdated: { type: integer, description: How many of them a rewrap would change. }
              problem: { type: string, description: Why this node cannot read or rewrap them. }
    Rewrap:
      type: object
      required: [rewrapped, failed]
      additionalProperties: false
      properties:
        rewrapped: { type: integer }
        failed: { type: integer }
        problem: { type: string, description: One of the reasons for the failures. }
        next: { type: string }
    Outside:
      type: object
      required: [default_place, in_charge, stores, cache, moves]
      additionalProperties: false
      properties:
        default_place: { type: string, description: "`local` or the name of a store." }
        lineage: { type: string, description: "Present once a store has been used." }
        in_charge: { type: boolean, description: "This node moves, deletes and scrubs bodies, and alone reports problems with that work." }
        stores: { type: array, items: { $ref: "#/components/schemas/OutsideStore" } }
        cache: { $ref: "#/components/schemas/OutsideCache" }
        moves: { $ref: "#/components/schemas/Moves" }
    OutsideStore:
      type: object
      required: [name, configured, needed, health, live, reserved, released, claimed, requests, failures, corrupt_reads]
      additionalProperties: false
      properties:
        name: { type: string }
        configured: { type: boolean }
        needed: { type: boolean, description: "Bodies, places or moves refer to it, so a node does not start without it." }
        storage_class: { type: string }
        keep_days: { type: integer, minimum: 0 }
        health: { type: string, enum: [ok, failing, unknown, not_configured], description: "As this node sees it. It is unknown until the first request has ended." }
        problem: { type: string }
        live: { $ref: "#/components/schemas/Copies" }
        reserved: { $ref: "#/components/schemas/Copies" }
        released: { $ref: "#/components/schemas/Copies" }
        claimed: { $ref: "#/components/schemas/Copies" }
        requests: { type: integer, minimum: 0, description: "Since this node started, like failures and corrupt_reads." }
        failures: { type: integer, minimum: 0 }
        corrupt_reads: { type: integer, minimum: 0 }
        latency_microseconds: { type: integer, minimum: 0, description: "A moving average of the time until a GET is answered." }
        collector_problem: { type: string }
        warnings: { type: array, items: { type: string }, description: "Settings of the bucket that are doubtful or could not be read." }
        collector_waiting: { type: string, description: "Why deletion is delayed although nothing has failed." }
        scrub: { $ref: "#/components/schemas/Scrub" }
    Copies:
      type: object
      description: Live copies are in use, reserved ones are being written, and released ones await deletion, unless they are claimed.
      required: [copies, bytes]
      additionalProperties: false
      properties:
        copies: { type: integer, minimum: 0 }
        bytes: { type: integer, minimum: 0, description: "Unfinished copies count as 0." }
    OutsideCache:
      type: object
      required: [capacity_bytes, bytes, hits, misses]
      additionalProperties: false
      properties:
        capacity_bytes: { type: integer, minimum: 0 }
        bytes: { type: integer, minimum: 0 }
        hits: { type: integer, minimum: 0, description: "In blocks of 128 KiB, like misses." }
        misses: { type: integer, minimum: 0 }
    Moves:
      type: object
      required: [pending, pending_bytes, buckets]
      additionalProperties: false
      properties:
        pending: { type: integer, minimum: 0, description: "Queued bodies of all buckets. In a Place, only those on their way to that place." }
        pending_bytes: { type: integer, minimum: 0 }
        buckets: { type: array, items: { type: string }, description: "Up to 20 buckets whose bodies are still being queued." }
        problem: { type: string }
    Place:
      type: object
      required: [place, effective, moves]
      additionalProperties: false
      properties:
        bucket: { type: string }
        place: { type: string, description: "`local`, `default` or the name of a store." }
        effective: { type: string, description: "The same, with `default` resolved." }
        skipped: { type: array, items: { type: string }, description: "After a move by default: the buckets that have a place of their own." }
        moves: { $ref: "#/components/schemas/Moves" }
    PlaceChange:
      type: object
      required: [in]
      additionalProperties: false
      properties:
        in: { type: string, description: "`local`, the name of a store, or for a bucket `default`." }
        move: { type: boolean, description: "Also move all existing bodies, whatever their storage class." }
        from: { type: string, description: "With `move`: `local` or the name of a store. Only bodies that are there or queued to go there are moved." }
    StoreCheck:
      type: object
      required: [store, ok, steps]
      additionalProperties: false
      properties:
        store: { type: string }
        ok: { type: boolean, description: "No step has failed." }
        steps: { type: array, items: { $ref: "#/components/schemas/StoreCheckStep" } }
    StoreCheckStep:
      type: object
      required: [name, outcome, detail]
      additionalProperties: false
      properties:
        name: { type: string }
        outcome: { type: string, enum: [passed, warning, failed] }
        detail: { type: string }
    Scrub:
      type: object
      required: [store, finished, copies, missing, damaged, stray, findings]
      additionalProperties: false
      properties:
        store: { type: string }
        finished: { type: string }
        copies: { type: integer, minimum: 0, description: "The live copies that were checked." }
        missing: { type: integer, minimum: 0, description: "In segments, like damaged and stray." }
        damaged: { type: integer, minimum: 0 }
        stray: { type: integer, minimum: 0 }
        findings: { type: array, items: { $ref: "#/components/schemas/ScrubFinding" }, description: "Up to 1,000 of each kind. Empty in the cluster status." }
    ScrubFinding:
      type: object
      required: [kind, key]
      additionalProperties: false
      properties:
        kind: { type: string, enum: [missing, damaged, stray] }
        key: { type: string, description: "The segment's key below the store's prefix." }
        object: { type: string, description: "As bucket/key, if it is known." }
        claim: { type: string, description: "If the cluster no longer uses the segment, the newest claim that needs it." }
    Claims:
      type: object
      required: [lineages, claims, problems]
      additionalProperties: false
      properties:
        lineage: { type: string, description: "This cluster's own." }
        lineages: { type: array, items: { $ref: "#/components/schemas/Lineage" } }
        claims: { type: array, items: { $ref: "#/components/schemas/Claim" } }
        problems: { type: array, items: { type: string }, description: "The error of each store that could not be listed. Unless this is empty, the lists are incomplete." }
    Lineage:
      type: object
      required: [lineage, store, role]
      additionalProperties: false
      properties:
        lineage: { type: string }
        store: { type: string }
        role: { type: string, enum: [own, inherited, adopted, foreign, abandoned], description: "An abandoned lineage has bodies but no owner." }
    Claim:
      type: object
      required: [name, store, lineage, index, accepted]
      additionalProperties: false
      properties:
        name: { type: string }
        store: { type: string }
        lineage: { type: string }
        index: { type: integer, minimum: 0, description: "The index of the claimed state, or 0 for the owner of the lineage." }
        accepted: { type: boolean, description: "False if its backup or restore has not finished taking it." }
    ClaimName:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: { type: string }
    RewindRequest:
      type: object
      required: [bucket, to]
      additionalProperties: false
      properties:
        bucket: { type: string }
        prefix: { type: string, default: "", description: Rewind only keys with this prefix. }
        to: { type: string, description: "A time such as 2026-12-24T18:00:00Z, or an index of the state." }
        index: { type: integer, minimum: 1, description: The index from the first response. Omit it to start a new rewind. }
        after: { type: string, description: The `next` value from the previous response. }
        perform: { type: boolean, default: false, description: "If false, the request is a dry run that only reports what would be done." }
    Rewind:
      type: object
      required: [index, keys]
      additionalProperties: false
      properties:
        index: { type: integer, minimum: 1, description: The state's index at which the rewind started. Rewinding to this index undoes the rewind. }
        keys:
          type: array
          description: Keys that already match their earlier state are omitted.
          items:
            type: object
            required: [key, outcome, bytes]
            additionalProperties: false
            properties:
              key: { type: string }
              outcome:
                type: string
                enum: [bring_back, replace, remove, written_meanwhile, unknown]
                description: >-
                  Keys with the last two outcomes are left unchanged. `unknown` means that the server cannot determine whether
                  the object existed, or which version it had.
              bytes: { type: integer, minimum: 0, description: "The size of the object at the target time or, if there was none, of the object that is removed." }
        next: { type: string, description: Present if more keys follow this one. }
        may_lack_keys: { type: boolean, description: Present if further objects may have existed whose versions and names are all gone. }
    NodeID: { type: integer, minimum: 1, maximum: 9223372036854775807 }
    HostAndPort:
      type: string
      maxLength: 255
      description: The address at which the other nodes reach this node, as `host:port` or `[::1]:port`.
    Health:
      type: object
      required: [status]
      additionalProperties: false
      properties:
        status: { type: string, enum: [live, failed, ready, not ready] }
        reason: { type: string }
    Version:
      type: object
      required: [name, version]
      additionalProperties: false
      properties:
        name: { type: string }
        version: { type: string }
    NewNode:
      type: object
      required: [id, address]
      additionalProperties: false
      properties:
        id: { $ref: "#/components/schemas/NodeID" }
        address: { $ref: "#/components/schemas/HostAndPort" }
    Address:
      type: object
      required: [address]
      additionalProperties: false
      properties:
        address: { $ref: "#/components/schemas/HostAndPort" }
    Leadership:
      type: object
      required: [to]
      additionalProperties: false
      properties:
        to: { $ref: "#/components/schemas/NodeID" }
    Outcome:
      type: object
      required: [outcome]
      additionalProperties: false
      properties:
        outcome: { type: string, enum: [done] }
    Error:
      type: object
      required: [code, message]
      additionalProperties: false
      properties:
        code:
          type: string
          enum:
            - AccessDisabled
            - AlreadyMember
            - BodiesLacking
            - BodyTooLarge
            - Busy
            - ChangesExpired
            - ComparisonFailed
            - CredentialsRequired
            - CredentialsUnavailable
            - CrossSiteRequest
            - DidNotCatchUp
            - Exists
            - Failed
            - HistoryChanged
            - IdentityTaken
            - IncompleteBackup
            - InternalError
            - InvalidArgument
            - InvalidBucketState
            - InvalidFile
            - InvalidJoinToken
            - InvalidRequest
            - LosesQuorum
            - MalformedRequest
            - MethodNotAllowed
            - NoLeader
            - NoRestore
            - NoSnapshot
            - NoSpace
            - NoState
            - NoSuchAccount
            - NoSuchBucket
            - NoSuchClaim
            - NoSuchLease
            - NoSuchLifecycleRule
            - NoSuchMirror
            - NoSuchNode
            - NoSuchStore
            - NodeStopped
            - NodeUnreachable
            - NotEmpty
            - OutdatedDisk
            - QuotaExceeded
            - NotFound
            - NotTakenOver
            - Refused
            - ServiceUnavailable
            - OutsideStore
            - SlowDown
            - SnapshotFailed
            - Stopping
            - StorageFull
            - StoreCheckFailed
            - TooManyMembers
            - TransferFailed
            - Unauthorized
            - UnknownHost
            - UnknownOutcome
            - UnsupportedMediaType
            - UnsupportedVersion
        message: { type: string, description: What went wrong and what to do about it. }
    Role: { type: string, enum: [leader, follower, candidate, learner, none] }
    PeerStatus: { type: string, enum: [healthy, unhealthy, lagging, unreachable, failed] }
    Changes:
      type: object
      additionalProperties: false
      required: [changes, position]
      properties:
        changes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [position, kind, time, bucket, actor]
            properties:
              position: { type: string }
              kind:
                type: string
                enum:
                  - object-created
                  - object-deleted
                  - delete-marker-created
                  - tags-changed
                  - acl-changed
                  - metadata-changed
                  - bucket-created
                  - bucket-deleted
                  - bucket-changed
              time: { type: string }
              bucket: { type: string }
              key: { type: string, description: Absent if the change applies to the bucket itself. }
              version_id: { type: string }
              size: { type: integer }
              etag: { type: string }
              tags:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [key, value]
                  properties:
                    key: { type: string }
                    value: { type: string }
              revision: { type: integer, description: Absent for changes to buckets and for changes from before cluster version 11. }
              actor: { type: string, description: "Who made the change. docs/reference/watch.md lists the forms." }
        position: { type: string, description: All changes up to this position have been reported. }
    Lag:
      type: object
      required: [node_id, commit_index, nodes]
      additionalProperties: false
      properties:
        node_id: { $ref: "#/components/schemas/NodeID" }
        leader_id: { $ref: "#/components/schemas/NodeID" }
        commit_index: { type: integer, minimum: 0 }
        nodes:
          type: array
          items:
            type: object
            required: [id, role, status]
            additionalProperties: false
            properties:
              id: { $ref: "#/components/schemas/NodeID" }
              role: { $ref: "#/components/schemas/Role" }
              status: { $ref: "#/components/schemas/PeerStatus" }
              applied_index: { type: integer, minimum: 0 }
              lag_entries: { type: integer, minimum: 0 }
              lag_ms: { type: integer, minimum: 0 }
    Verification:
      type: object
      required: [index, verdict, nodes]
      additionalProperties: false
      properties:
        index: { type: integer, minimum: 0 }
        single_node: { type: boolean, description: Present only on a single node. }
        damaged_objects: { type: array, items: { $ref: "#/components/schemas/LostObject" }, description: "On a single node, up to 500 versions and parts whose bodies are damaged or missing." }
        verdict:
          type: string
          enum: [equal, incomplete, different]
          description: >-
            `incomplete` means that the reported digests agree, but some members have not reported a digest or finished their
            check. `different` means that the digests differ or that a store or a body is damaged.
        nodes:
          type: array
          items:
            type: object
            required: [id]
            additionalProperties: false
            properties:
              id: { $ref: "#/components/schemas/NodeID" }
              digest: { type: string, minLength: 32, maxLength: 32 }
              agrees: { type: boolean, description: Whether this digest matches the majority's. Absent if no digest has a majority. }
              bodies: { type: string, enum: [sound, damaged, checking, unknown], description: "Like `records`, for the body files of a single node." }
              records:
                type: string
                enum: [sound, damaged, checking, unknown]
                description: >-
                  Present only with `deep`. `checking` means that the timeout expired before the check finished. `unknown` means
                  that the member is not responding, or that the check failed. A single node reports known damage without `deep`, too.
    Status:
      type: object
      required: [node_id, state, term, commit_index, applied_index, last_index, version, supported_version, digest, nodes, bodies]
      additionalProperties: false
      properties:
        names_hidden: { type: boolean, description: Present if names or texts were replaced because the caller has shown no credentials. }
        snapshot_export: { $ref: "#/components/schemas/SnapshotExport" }
        restore: { $ref: "#/components/schemas/Restore" }
        lifecycle: { $ref: "#/components/schemas/Lifecycle" }
        outside: { $ref: "#/components/schemas/Outside" }
        mirrors:
          type: array
          description: Absent on a node without mirrors. The figures are the leader's, up to a second old. In a diagnosis they are the node's own.
          items: { $ref: "#/components/schemas/Mirror" }
        coordination: { $ref: "#/components/schemas/Coordination" }
        quotas_near_limit: { type: array, items: { $ref: "#/components/schemas/Quota" }, description: Up to 100 quotas that are at least 90% used. }
        last_backup:
          type: object
          description: The newest backup that has reached its target, and from which every object can be restored.
          required: [id, created, age_seconds, index, bytes, differential]
          properties:
            id: { type: string }
            created: { type: string, description: When its state was captured. }
            age_seconds: { type: integer, minimum: 0 }
            index: { type: integer, minimum: 0, description: The last log entry in it. }
            bytes: { type: integer, minimum: 0 }
            differential: { type: boolean }
        accounts_near_limit:
          type: array
          description: Up to 100 limits of accounts that are at least 90% used.
          items:
            type: object
            required: [account, resource, used, limit]
            properties:
              account: { type: string }
              resource: { type: string, enum: [buckets, iam_bytes, leases, recent_request_bytes, lasting_request_bytes] }
              used: { type: integer, minimum: 0 }
              limit: { type: integer, minimum: 0 }
        disks:
          type: array
          description: The file systems of this node, each named after the first directory that is on it.
          items:
            type: object
            required: [name, free_bytes, total_bytes, required_bytes, state]
            properties:
              name: { type: string, enum: [kv_path, mx_path, log_dir, snapshot_dir] }
              free_bytes: { type: integer, minimum: 0 }
              total_bytes: { type: integer, minimum: 0 }
              required_bytes: { type: integer, minimum: 0, description: The disk is full with less free space. }
              state: { type: string, enum: [ok, low, full] }
              inodes_left: { type: integer, minimum: 0, description: Present only if the file system is running out of inodes. }
        recent_requests:
          type: object
          description: The S3 requests on this node in the last five minutes.
          required: [total, failed]
          properties:
            total: { type: integer, minimum: 0 }
            failed: { type: integer, minimum: 0, description: With a 5xx status other than 501. }
        waiting_for_memory: { type: integer, minimum: 0, description: Requests that wait in line for memory on this node. }
        certificates:
          type: array
          description: The certificates and authorities that this node has loaded. Absent without TLS.
          items:
            type: object
            required: [name, setting, state, expires, expires_in_seconds, serial]
            properties:
              name: { type: string, description: "Such as `s3` or `store_ca/NAME`. docs/reference/certificates.md lists them all." }
              setting: { type: string, description: The configuration key of its file. }
              state: { type: string, enum: [valid, expiring, expired] }
              expires: { type: string, description: An RFC 3339 time. }
              expires_in_seconds: { type: integer, description: By the node's clock. Negative once it has expired. }
              serial: { type: string, description: The serial number in hexadecimal. }
              reload_error: { type: string, description: Why the node refuses the files on disk and keeps this certificate. }
        sites: { type: array, items: { $ref: "#/components/schemas/Site" } }
        autopilot: { $ref: "#/components/schemas/Autopilot" }
        outgoing_voters: { type: array, items: { $ref: "#/components/schemas/NodeID" }, description: "The voters that lose their vote when the current change of voters ends." }
        rival_clusters: { type: array, items: { type: string }, description: "Unrelated clusters that accept writes and claim the same node." }
        epoch: { type: string, description: "The epoch of the operator's last decision for this cluster, if any. It begins with a time in milliseconds since 1970." }
        superseding_epoch: { type: string, description: "On a superseded node, the highest epoch that it knows to have served." }
        single_node: { type: boolean, description: "Present only on a single node. It has id 1 and no `nodes`, and `bodies.missing` counts its damaged or missing bodies." }
        program_version: { type: string, description: The version and commit of the responding node. }
        cluster_id: { type: string }
        node_id: { $ref: "#/components/schemas/NodeID" }
        state: { type: string, enum: [forming, waiting, recovering, ready, stopped] }
        reason: { type: string }
        leader_id: { $ref: "#/components/schemas/NodeID" }
        term: { type: integer, minimum: 0 }
        commit_index: { type: integer, minimum: 0 }
        applied_index: { type: integer, minimum: 0 }
        last_index: { type: integer, minimum: 0 }
        version: { type: integer, minimum: 0 }
        supported_version: { type: integer, minimum: 0, description: The newest cluster version that the node supports. }
        consistency:
          type: object
          description: The node's default consistency levels. A single node has none.
          additionalProperties: false
          required: [read, write, max_permission_age_ms]
          properties:
            read: { type: string, enum: [linearizable, bounded_staleness, eventual] }
            write: { type: string, enum: [strong, eventual] }
            max_permission_age_ms: { type: integer, minimum: 0 }
        digest: { type: string, description: The digest of the state at `applied_index`. Nodes at the same index have the same digest. }
        nodes:
          type: array
          items:
            type: object
            required: [id, address, role, status]
            additionalProperties: false
            properties:
              id: { $ref: "#/components/schemas/NodeID" }
              address: { type: string }
              role: { $ref: "#/components/schemas/Role" }
              status: { $ref: "#/components/schemas/PeerStatus" }
              applied_index: { type: integer, minimum: 0 }
              lag_entries: { type: integer, minimum: 0 }
              lag_ms: { type: integer, minimum: 0 }
              bodies_missing: { type: integer, minimum: 0 }
              bodies_missing_bytes: { type: integer, minimum: 0 }
              disk_free_bytes: { type: integer, minimum: 0 }
              site: { type: string }
              zone: { type: string }
              duty: { type: string, enum: [voter, spare, standby, reader] }
              draining: { type: boolean }
              slow: { type: boolean }
              can_take_over: { type: boolean, description: It lacks nothing that the voters have. Absent for readers. }
              lacks:
                type: array
                description: What it would need to serve everything as a voter. docs/reference/takeover.md lists the codes.
                items:
                  type: object
                  required: [code, message]
                  additionalProperties: false
                  properties:
                    code: { type: string }
                    message: { type: string }
              round_trip_ms: { type: integer }
              connection_error: { type: string, description: Why the responding node has no connection to this member. }
              fitness: { type: string, enum: [short_of_space, without_bodies, full, stalled], description: Absent while its disks are sound. }
              problems:
                type: array
                description: Why the member is not healthy. docs/reference/monitoring.md lists the codes.
                items:
                  type: object
                  required: [code, message]
                  additionalProperties: false
                  properties:
                    code: { type: string }
                    message: { type: string }
        operation:
          type: object
          description: The membership operation in progress. Only the leader reports it.
          required: [kind, node, step, step_ms]
          additionalProperties: false
          properties:
            kind: { type: string, enum: [add, remove, replace, change_address, set_voters] }
            node: { $ref: "#/components/schemas/NodeID" }
            new_node: { $ref: "#/components/schemas/NodeID" }
            step: { type: string, enum: [contacting, adding, catching_up, changing, taking_back] }
            step_ms: { type: integer, minimum: 0, description: How long the step has lasted. }
            snapshot_bytes: { type: integer, minimum: 0, description: Present while the new node receives or unpacks a snapshot. }
            snapshot_sent_bytes: { type: integer, minimum: 0 }
        store:
          type: object
          description: The condition of this node's own key-value store.
          required: [checking, rebuilds]
          additionalProperties: false
          properties:
            damage: { type: string, description: The damage that a check found. Absent while the store is intact. }
            checking: { type: boolean }
            checked_ms_ago: { type: integer, minimum: 0, description: Absent until the first check of this store has finished. }
            rebuilds: { type: integer, minimum: 0, description: The number of rebuilds since the node started. }
        bodies:
          type: object
          required: [missing, missing_bytes, unnamed, repaired, repaired_bytes, damaged_blocks, repaired_blocks, abandoned]
          additionalProperties: false
          properties:
            missing: { type: integer, minimum: 0 }
            missing_bytes: { type: integer, minimum: 0 }
            unnamed: { type: integer, minimum: 0 }
            lost: { type: integer, description: "Lost in a promotion. Absent if there are none." }
            held: { type: integer, minimum: 0 }
            disk_failing: { type: boolean, description: "Present on a single node while the disk of mx_path returns errors or hangs." }
            repaired: { type: integer, minimum: 0 }
            repaired_bytes: { type: integer, minimum: 0 }
            damaged_blocks: { type: integer, minimum: 0 }
            repaired_blocks: { type: integer, minimum: 0 }
            abandoned: { type: integer, minimum: 0 }
            waiting_uploads: { type: integer, minimum: 0, description: "Uploads that wait for a peer to have room. Absent on a single node." }
            outstanding_bytes: { type: integer, minimum: 0, description: "Sent to peers, which have not written them. Absent on a single node." }
            unwritten_bytes: { type: integer, minimum: 0, description: "From peers, waiting for this node's disk. Absent on a single node." }
            scrub:
              type: object
              required: [verified_bytes, total_bytes]
              additionalProperties: false
              properties:
                verified_bytes: { type: integer, minimum: 0 }
                total_bytes: { type: integer, minimum: 0 }
    Plan:
      type: object
      additionalProperties: false
      properties:
        voters: { type: object, additionalProperties: true, description: "The number of voters, by site." }
        leader_sites: { type: array, items: { type: string }, description: "In order of preference. Empty means any." }
        replace_after_ms: { type: integer, minimum: 1 }
        replace_every_ms: { type: integer, minimum: 0 }
        stable_after_ms: { type: integer, minimum: 0 }
        reap_after_ms: { type: integer, minimum: 1 }
        reap_readers_after_ms: { type: integer, minimum: 1 }
        slow_after_ms: { type: integer, minimum: 1 }
    Autopilot:
      type: object
      required: [state, next, spares, decisions]
      additionalProperties: false
      properties:
        state: { type: string, enum: ["off", active, paused] }
        next: { type: string, description: "What it will do next and why." }
        plan: { $ref: "#/components/schemas/Plan" }
        plan_met: { type: boolean, description: "Each site has its planned voters, and all of them respond." }
        paused_until: { type: string, description: "Absent during a pause without an end." }
        spares: { type: array, items: { $ref: "#/components/schemas/NodeID" }, description: "The learners that could be given a vote now." }
        slow_node: { $ref: "#/components/schemas/NodeID" }
        decisions: { type: array, items: { $ref: "#/components/schemas/Decision" }, description: "The newest first." }
    Decision:
      type: object
      required: [time, text]
      additionalProperties: false
      properties:
        time: { type: string }
        text: { type: string }
    Pause:
      type: object
      additionalProperties: false
      properties:
        for_ms: { type: integer, minimum: 1, description: "Without it, the pause lasts until it is ended." }
    NewJoinToken:
      type: object
      required: [role]
      additionalProperties: false
      properties:
        role: { type: string, enum: [member, reader] }
        site: { type: string, description: "Without it, any site." }
        expires_ms: { type: integer, minimum: 1, default: 86400000 }
        max_nodes: { type: integer, minimum: 1, default: 16 }
    JoinToken:
      type: object
      required: [id, role, expires, expired, max_nodes, nodes]
      additionalProperties: false
      properties:
        id: { type: string }
        token: { type: string, description: "The secret." }
        role: { type: string, enum: [member, reader] }
        site: { type: string }
        expires: { type: string }
        expired: { type: boolean }
        max_nodes: { type: integer }
        nodes: { type: integer, description: "Current members that joined with it." }
    JoinTokens:
      type: object
      required: [tokens]
      additionalProperties: false
      properties:
        tokens: { type: array, items: { $ref: "#/components/schemas/JoinToken" } }
    Join:
      type: object
      required: [address, incarnation, supported_version]
      additionalProperties: false
      properties:
        address: { type: string, description: "The host:port where the other nodes reach it." }
        incarnation: { type: string, description: "16 hexadecimal digits that identify its data directory." }
        supported_version: { type: integer }
        site: { type: string, description: "Defaults to the token's site." }
        zone: { type: string }
        id: { $ref: "#/components/schemas/NodeID" }
        cluster_id: { type: string, description: "With `id`: the cluster whose state the node has." }
    Joined:
      type: object
      required: [id, cluster_id, role, site, members]
      additionalProperties: false
      properties:
        id: { $ref: "#/components/schemas/NodeID" }
        cluster_id: { type: string }
        role: { type: string, enum: [member, reader] }
        site: { type: string }
        members: { type: array, items: { $ref: "#/components/schemas/NewNode" } }
    Site:
      type: object
      required: [name, voters, learners, readers, silent, has_leader]
      additionalProperties: false
      properties:
        name: { type: string }
        voters: { type: array, items: { $ref: "#/components/schemas/NodeID" } }
        learners: { type: array, items: { $ref: "#/components/schemas/NodeID" }, description: "Spares and standbys." }
        readers: { type: array, items: { $ref: "#/components/schemas/NodeID" } }
        silent: { type: array, items: { $ref: "#/components/schemas/NodeID" } }
        has_leader: { type: boolean }
        planned_voters: { type: integer }
        lag_ms: { type: integer, description: "Of the responding voter or learner that is least behind. Absent if this node hears no leader." }
        round_trip_ms: { type: integer, description: "From this node to the nearest other node of the site." }
        bodies_missing: { type: integer, description: "Of the voter or learner that lacks the fewest." }
        can_take_over: { type: boolean, description: "It leads, or could take over now. Absent if it has only readers, or this node hears no leader." }
        lacks: { type: array, items: { type: string }, description: "What its members lack, in sentences." }
    Sites:
      type: object
      required: [node_id, sites]
      additionalProperties: false
      properties:
        node_id: { $ref: "#/components/schemas/NodeID" }
        reason: { type: string, description: "Why this node is not ready." }
        sites: { type: array, items: { $ref: "#/components/schemas/Site" } }
        outgoing_voters: { type: array, items: { $ref: "#/components/schemas/NodeID" }, description: "The voters that lose their vote when the current change of voters ends." }
        rival_clusters: { type: array, items: { type: string }, description: "Unrelated clusters that accept writes and claim the same node." }
        epoch: { type: string, description: "The epoch of the operator's last decision for this cluster, if any. It begins with a time in milliseconds since 1970." }
        superseding_epoch: { type: string, description: "On a superseded node, the highest epoch that it knows to have served." }
    Switch:
      type: object
      required: [to]
      additionalProperties: false
      properties:
        to: { type: string }
    Promote:
      type: object
      required: [survivors]
      additionalProperties: false
      properties:
        survivors: { type: array, items: { $ref: "#/components/schemas/NodeID" } }
        accept_loss: { type: boolean, default: false }
        without_claim: { type: boolean, default: false, description: Go on although an outside store cannot take the claim. }
    Promotion:
      type: object
      required: [stage, promoted, survivors, excluded, founder, last_index, keeps_acknowledged_writes, lost_objects]
      additionalProperties: false
      properties:
        stage: { type: string, enum: [preview, under_way, done] }
        promoted: { type: boolean, description: "The stage is done." }
        survivors: { type: array, items: { $ref: "#/components/schemas/NodeID" } }
        excluded: { type: array, items: { $ref: "#/components/schemas/NodeID" }, description: "Members other than readers that respond but were not named. They will be superseded." }
        warnings: { type: array, items: { type: string }, description: "What the survivors lack to serve everything, such as a key." }
        founder: { $ref: "#/components/schemas/NodeID" }
        last_index: { type: integer }
        last_entry_time: { type: string }
        last_contact_time: { type: string, description: "When the founder last heard a leader. Absent if it has restarted since." }
        since_last_contact_ms: { type: integer, description: "How long ago that was." }
        lag_ms: { type: integer, description: "The founder's lag at that contact. It says nothing about later writes." }
        conditions: { type: array, items: { type: string }, description: "What the other fields take for granted, as sentences. Absent once the promotion has begun." }
        keeps_acknowledged_writes: { type: boolean, description: "Every quorum of the old voters includes a survivor." }
        skipped_restore: { type: integer, description: "The log ends before this entry, a restore whose file no survivor has." }
        lost_bodies: { type: integer, description: "Absent once the promotion has begun." }
        lost_object_count: { type: integer }
        lost_objects: { type: array, items: { $ref: "#/components/schemas/LostObject" }, description: "The first 100." }
        cluster_id: { type: string, description: "Of the new cluster." }
    LostBodies:
      type: object
      required: [lost_bodies, lost_object_count, lost_objects]
      additionalProperties: false
      properties:
        lost_bodies: { type: integer }
        lost_object_count: { type: integer }
        lost_objects: { type: array, items: { $ref: "#/components/schemas/LostObject" }, description: "Up to 2000." }
    LostObject:
      type: object
      required: [bucket, key, size, modified]
      additionalProperties: false
      properties:
        bucket: { type: string }
        key: { type: string }
        size: { type: integer }
        modified: { type: string }
        version_id: { type: string }
        upload_id: { type: string }
        part_number: { type: integer }
    TracePoll:
      type: object
      description: At most 8 KiB. A request must pass all filters, and match one value of each list.
      required: [id]
      additionalProperties: false
      properties:
        id: { type: string, minLength: 1, maxLength: 64, description: Choose a random one for each trace. }
        nodes: { type: array, items: { type: integer, minimum: 1 }, description: The members to ask. Defaults to all. }
        skip: { type: array, items: { type: integer, minimum: 1 }, description: The members not to ask. }
        stop: { type: boolean, default: false }
        interfaces: { type: array, items: { type: string, enum: [s3, iam, sts, grpc, admin, console] } }
        operations: { type: array, items: { type: string } }
        users: { type: array, items: { type: string }, description: User names or access key ids. }
        statuses: { type: array, items: { type: string }, description: Like 404 or 5xx. }
        bucket: { type: string }
        prefix: { type: string }
        errors: { type: boolean, default: false }
        min_duration_ms: { type: integer, minimum: 0 }
    Trace:
      type: object
      required: [batches]
      properties:
        batches:
          type: array
          items:
            type: object
            required: [node, state, total, lines, has_more]
            properties:
              node: { type: integer }
              state: { type: string, enum: [tracing, busy, silent], description: A busy node already serves 8 traces. A silent one did not answer or had no trace to stop. }
              run: { type: string, description: Changes when the node has had to start the trace again. }
              total: { type: integer, description: The lines of this run that were sent or dropped so far. Subtract those that you received to count the lost ones. }
              lines: { type: array, items: { type: string }, description: Each is a JSON object in the format of the access log. }
              has_more: { type: boolean, description: Poll again at once. }
    Diagnosis:
      type: object
      required: [reports]
      properties:
        reports:
          type: array
          description: That of the responding node comes first.
          items:
            type: object
            required: [status, time_ms, workers, settings, weaknesses, master_key_missing, keyring, key_problems]
            properties:
              status: { $ref: "#/components/schemas/Status" }
              time_ms: { type: integer, minimum: 0, description: "The node's own clock, since 1970." }
              workers: { type: array, items: { $ref: "#/components/schemas/Worker" } }
              settings: { type: object, additionalProperties: true, description: "The values in effect as text, without secrets." }
              weaknesses: { type: array, items: { type: object, properties: { code: { type: string }, message: { type: string } } } }
              credentials: { type: object, additionalProperties: true, description: "A number for each secret setting, which is the same on nodes that have the same value." }
              master_key_missing: { type: boolean }
              keyring: { type: array, items: { $ref: "#/components/schemas/KeyVersion" }, description: Numbers replace the fingerprints. }
              key_problems: { type: array, items: { type: string } }
    Workers:
      type: object
      required: [workers]
      additionalProperties: false
      properties:
        workers: { type: array, items: { $ref: "#/components/schemas/Worker" } }
    Worker:
      type: object
      required: [name, state, failures]
      additionalProperties: false
      properties:
        name: { type: string }
        state: { type: string, enum: [idle, working, standby, failing, stuck, finished, failed] }
        done: { type: integer, description: "The work completed since the node started, in `unit`." }
        unit: { type: string }
        pass_percent: { type: integer, description: "The completed share of the current pass." }
        failures: { type: integer }
        last_success_age_ms: { type: integer }
        last_error: { type: string, description: "Kept after the worker recovers." }
        last_error_age_ms: { type: integer }
    Mirrors:
      type: object
      required: [mirrors]
      additionalProperties: false
      properties:
        mirrors: { type: array, items: { $ref: "#/components/schemas/Mirror" } }
    Mirror:
      type: object
      description: The counts begin when the node starts. Only administrators get `route`, `last_error` and the items of `skipped`.
      required: [name, state, copied, copied_bytes, deleted, failures, skipped_count, skipped, compared]
      additionalProperties: false
      properties:
        name: { type: string }
        state:
          type: string
          enum: [following, comparing, failing, stopped, standby]
          description: "`stopped`: the leader's configuration lacks the mirror. `standby`: this node does not copy, and has no figures from one that does."
        route:
          type: object
          required: [bucket, prefix, url, to_bucket, copy_deletions]
          additionalProperties: false
          properties:
            bucket: { type: string }
            prefix: { type: string }
            url: { type: string }
            to_bucket: { type: string }
            copy_deletions: { type: boolean }
        lag_ms: { type: integer, description: "For how long the copy has lacked a change, apart from skipped keys. Absent in the states `stopped` and `standby`." }
        copied: { type: integer, description: Objects and versions. }
        copied_bytes: { type: integer }
        deleted: { type: integer }
        failures: { type: integer }
        last_error: { type: string, description: Kept after the mirror recovers. }
        last_error_age_ms: { type: integer }
        skipped_count: { type: integer, description: "Keys that cannot be copied, or not whole." }
        skipped:
          type: array
          description: Up to 100 of them. Empty in a diagnosis.
          items:
            type: object
            required: [key, reason]
            additionalProperties: false
            properties:
              key: { type: string }
              reason: { type: string }
        compared: { type: integer, description: "The keys that the mirror's own comparison has passed so far, or passed last time." }
        last_comparison_age_ms: { type: integer }
        extra: { type: integer, description: The objects that only the target had in that comparison. }
    MirrorComparison:
      type: object
      required: [compared, differences, changing, settled]
      additionalProperties: false
      properties:
        compared: { type: integer, description: Keys of this cluster's bucket. }
        differences:
          type: array
          items:
            type: object
            required: [key, kind]
            additionalProperties: false
            properties:
              key: { type: string }
              kind: { type: string, enum: [missing, content, metadata, tags, versions, deleted, skipped, extra] }
              reason: { type: string, description: Why the key cannot be copied. }
        changing: { type: integer, description: Keys that were written while they were compared. They are not among the differences. }
        settled: { type: boolean, description: "False if the mirror did not catch up, so that some differences may still be on their way." }
        next: { type: string }
    Tenants:
      type: object
      required: [default_weight, tenants]
      additionalProperties: false
      properties:
        default_weight: { type: integer }
        tenants: { type: array, items: { $ref: "#/components/schemas/Tenant" } }
    Tenant:
      type: object
      required: [kind, name, weight, in_flight, throttled]
      additionalProperties: false
      properties:
        kind: { type: string, enum: [user, role, bucket] }
        name: { type: string, description: "A * stands for the tenants that are too many to count by name." }
        weight: { type: integer }
        in_flight: { type: integer }
        throttled: { type: integer, description: "Requests refused with SlowDown since the node started." }
    TenantChange:
      type: object
      required: [weight]
      additionalProperties: false
      properties:
        user: { type: string }
        role: { type: string }
        bucket: { type: string, description: "For its anonymous callers." }
        weight: { type: integer, minimum: 1, maximum: 1000, nullable: true, description: "Null restores the default." }
