openapi: 3.0.3
info:
  title: rustfs-metadata, administration
  version: 0.1.0
  license:
    name: Apache 2.0
  description: |
    The administration interface of a node (`admin.address`). Any node answers. It forwards to the leader what only the leader can do.

    Pages without `security` are for every client that reaches the address, but for web pages in a browser: without TLS a request must be for a `Host`
    that no stranger can have (admin.md), else the answer is 421 with the code `UnknownHost`. The operations ask for the token of `admin.token` or `admin.token_file`
    (`Authorization: Bearer …`) or, where `admin.tls.client_ca_file` is set, for a client certificate. With neither configured they are open to this
    machine alone, on a loopback address; elsewhere they answer 403. Each call leaves a line in the node's log.

    Every failure is an `Error`. A refusal (404, 409, 503) has changed nothing, unless its message says so. 504 with the code
    `UnknownOutcome` means that the command may still take effect. The same request, sent again, goes on from what was done.
servers:
  - url: http://127.0.0.1:9100
security:
  - token: []
  - certificate: []
paths:
  /:
    get:
      summary: The list of pages, as text
      security: []
      responses:
        "200": { description: The list, content: { text/plain: { schema: { type: string } } } }
        "421": { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      summary: Metrics for Prometheus
      security: []
      responses:
        "200": { description: Prometheus' text format or OpenMetrics, content: { text/plain: { schema: { type: string } } } }
        "421": { $ref: "#/components/responses/Error" }
  /health/live:
    get:
      summary: 200 unless a fault has stopped the node and a restart may help
      security: []
      responses:
        "200": { description: It runs, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "503": { description: It should be restarted, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /health/ready:
    get:
      summary: 200 while the node serves S3
      security: []
      responses:
        "200": { description: It serves, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "503": { description: It does not, content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /version:
    get:
      summary: The version of the program
      security: []
      responses:
        "200": { description: The version, content: { application/json: { schema: { $ref: "#/components/schemas/Version" } } } }
        "421": { $ref: "#/components/responses/Error" }
  /metadata/status:
    get:
      summary: The cluster as this node sees it
      security: []
      responses:
        "200": { description: The status, content: { application/json: { schema: { $ref: "#/components/schemas/Status" } } } }
        "404": { $ref: "#/components/responses/Error" }
        "421": { $ref: "#/components/responses/Error" }
  /metadata/lag:
    get:
      summary: How far each member is behind
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: How far they are, content: { application/json: { schema: { $ref: "#/components/schemas/Lag" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/changes:
    get:
      summary: What was changed, in the order of the log
      description: |
        Ask again with the `position` of the answer as `after`, at any node: no change is missing, and none comes twice. `ChangesExpired`: the changes behind that
        position are not kept any more. `HistoryChanged`: the state was replaced by that of a snapshot. List the buckets anew then, and go on from now.
      parameters:
        - { name: after, in: query, description: "Changes behind this position. Without it: from now on.", schema: { type: string } }
        - { name: from, in: query, description: "Begin with the oldest change that is kept.", schema: { type: string, enum: [oldest] } }
        - { name: bucket, in: query, description: Only changes in this bucket., schema: { type: string } }
        - { name: wait_ms, in: query, description: How long to wait for a change if there is none., schema: { type: integer, minimum: 0, maximum: 30000 } }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { description: At most 1000 changes, content: { application/json: { schema: { $ref: "#/components/schemas/Changes" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/verify:
    get:
      summary: The same as POST with an empty object, for earlier clients
      description: Refused with `CrossSiteRequest` if a browser may have sent it for a page of another site.
      deprecated: true
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The comparison, content: { application/json: { schema: { $ref: "#/components/schemas/Verification" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Compare the states of all members at one index of the log
      description: |
        The leader appends an empty entry. Every member reports the digest of its state at that entry. With `deep`, every member also reads
        all its records and computes the digest anew; give it a timeout that is long enough for that.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: false, properties: { deep: { type: boolean, default: false } } } } }
      responses:
        "200": { description: The comparison, content: { application/json: { schema: { $ref: "#/components/schemas/Verification" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes:
    post:
      summary: Add a node
      description: |
        Start the node first, with an empty data directory and `metadata.replication.join: true`. It becomes a learner, gets the state and the bodies, and then
        becomes a voter. If it does not catch up within half an hour (counted anew whenever it gets bodies), it is removed again: `DidNotCatchUp`.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewNode" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}:
    delete:
      summary: Remove a node for good
      description: |
        Refused with `LosesQuorum` if too few of the remaining voters are alive, and with `BodiesLacking` if a majority of them would not hold every large object.
      parameters:
        - { $ref: "#/components/parameters/id" }
        - name: force
          in: query
          description: Even if large objects or the living majority may be lost.
          schema: { type: boolean, default: false }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/nodes/{id}/replace:
    post:
      summary: Replace a node by a new one in one joint change
      description: The new node catches up as a learner first, as when it is added.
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
      summary: Transfer the leadership to another node
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Leadership" } } }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /metadata/snapshots:
    get:
      summary: The progress of the newest snapshot file
      parameters:
        - { name: lost_from, in: query, description: "Skip this many entries of the list `lost`.", schema: { type: integer, minimum: 0, default: 0 } }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200": { description: How far it is, content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotExport" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Write the state to a snapshot file
      description: |
        The node that is asked writes the file on its machine, as the user that it runs as. It answers when it has begun. Before that it waits until it has every write that was
        acknowledged before the request; without a leader the answer is 503 with the code `NoLeader`, unless `consistency` is `eventual`.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotFile" } } }
      responses:
        "200": { description: How far it is, content: { application/json: { schema: { $ref: "#/components/schemas/SnapshotExport" } } } }
        default: { $ref: "#/components/responses/Error" }
  /metadata/restores:
    get:
      summary: The progress of the newest restore
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: How far it is, content: { application/json: { schema: { $ref: "#/components/schemas/Restore" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      summary: Replace the state of the whole cluster by that of a snapshot file
      description: The file is on the machine of the node that is asked. Answers when it has begun; nothing has changed until it is done.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RestoreFile" } } }
      responses:
        "200": { description: How far it is, content: { application/json: { schema: { $ref: "#/components/schemas/Restore" } } } }
        default: { $ref: "#/components/responses/Error" }
  /buckets/rewind:
    post:
      summary: Make some keys of a bucket again what they were at a moment
      description: |
        One request deals with up to 1,000 keys or takes some seconds, unless an object is very large. Go on with `after` and `index` from the answer, until that has no
        `next`. A request can be sent again, whatever has become of it. What somebody has written since the entry `index` of the log stays.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RewindRequest" } } }
      responses:
        "200": { description: "What has become of these keys, or would.", content: { application/json: { schema: { $ref: "#/components/schemas/Rewind" } } } }
        default: { $ref: "#/components/responses/Error" }
  /iam:
    post:
      summary: Perform an action of AWS IAM's API
      description: |
        Actions, parameters and results are those of IAM (version 2010-05-08) and STS. An account's root user performs them, and may do everything.
        CreateAccessKey also takes `AccessKeyId`, `SecretAccessKey`, `ExpirationDate` and `Description`.

        `ResetSealingKey` is ours and has no parameters: after the loss of the master key it ends the access keys of all users, in every account, and all sessions.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Access" } } }
      responses:
        "200": { description: It is done., content: { application/json: { schema: { $ref: "#/components/schemas/AccessResult" } } } }
        default:
          description: It is not done; the code says why.
          content: { application/json: { schema: { $ref: "#/components/schemas/AccessError" } } }
components:
  securitySchemes:
    token: { type: http, scheme: bearer }
    certificate: { type: mutualTLS }
  parameters:
    id:
      name: id
      in: path
      required: true
      description: A node's id.
      schema: { $ref: "#/components/schemas/NodeID" }
    timeout:
      name: timeout_ms
      in: query
      description: After so many milliseconds the answer is `UnknownOutcome`. What was begun goes on.
      schema: { type: integer, minimum: 1, maximum: 86400000, default: 60000 }
  responses:
    Done:
      description: It is done.
      content: { application/json: { schema: { $ref: "#/components/schemas/Outcome" } } }
    Error:
      description: It is not done; the code says why.
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
  schemas:
    Access:
      type: object
      required: [action]
      additionalProperties: false
      properties:
        action: { type: string, description: "Such as CreateUser." }
        parameters: { type: object, additionalProperties: { type: string }, description: "As IAM names them: UserName, Tags.member.1.Key." }
        account: { type: string, description: "The canonical id, display name or number of an account of the configuration. Default: the root account." }
    AccessResult:
      type: object
      additionalProperties: true
      description: The result of the action, as IAM names its fields. Lists are arrays, times are texts like 2030-12-31T23:59:59Z.
    AccessError:
      type: object
      required: [code, message]
      additionalProperties: false
      properties:
        code: { type: string, description: "IAM's, NoSuchAccount, or one of those of Error." }
        message: { type: string }
    SnapshotFile:
      type: object
      required: [path]
      additionalProperties: false
      properties:
        path: { type: string, description: "Absolute path of a file that does not exist yet." }
        with_data: { type: boolean, default: false, description: "Include the bodies of objects above 128 KiB." }
        skip_lost: { type: boolean, default: false, description: "Leave out the objects whose bodies are missing or damaged, instead of failing. Needs with_data." }
        rate_mib: { type: integer, minimum: 1, maximum: 100000, description: "Write at most this many MiB a second." }
        consistency: { type: string, enum: [linearizable, eventual], default: linearizable, description: "With eventual the file has the state of the node, which may miss the newest writes. That needs no leader." }
    SnapshotExport:
      type: object
      required: [path, with_data, state, bytes_done, bytes_total]
      additionalProperties: false
      properties:
        path: { type: string }
        with_data: { type: boolean }
        state: { type: string, enum: [running, done, failed] }
        index: { type: integer, minimum: 0, description: The last entry of the log that is in it. }
        bytes_done: { type: integer, minimum: 0 }
        bytes_total: { type: integer, minimum: 0, description: 0 until it is known. }
        id: { type: string, description: Names what the file contains; once it is whole. }
        error: { type: string, description: Why it failed. }
        bodies_omitted: { type: integer, minimum: 1, description: Large bodies that a file without data lacks. }
        lost_count: { type: integer, minimum: 1, description: Objects that skip_lost has left out; once it is done. }
        lost:
          type: array
          description: At most 500 of them, from lost_from on. Not in the status.
          items:
            type: object
            required: [bucket, key, size]
            additionalProperties: false
            properties:
              bucket: { type: string }
              key: { type: string }
              size: { type: integer, minimum: 0 }
              version_id: { type: string }
              upload_id: { type: string, description: "With part_number instead of version_id, for a part of an unfinished upload." }
              part_number: { type: integer, minimum: 1 }
    RestoreFile:
      type: object
      required: [path]
      additionalProperties: false
      properties:
        path: { type: string, description: Absolute. }
    Restore:
      type: object
      required: [path, state, bytes_done, bytes_total]
      additionalProperties: false
      properties:
        path: { type: string }
        state: { type: string, enum: [running, done, failed] }
        phase: { type: string, enum: [verifying, comparing, sending, applying], description: "While it runs, what is done now." }
        id: { type: string, description: Names the snapshot; once it is known. }
        bytes_done: { type: integer, minimum: 0, description: Within the phase. }
        bytes_total: { type: integer, minimum: 0, description: 0 where it is not known. }
        entry: { type: integer, minimum: 1, description: "The entry of the log from which on the state is the snapshot's; once it is done." }
        error_code: { type: string, enum: [InvalidFile, NoSpace, ClusterVersion, YoungerCluster, BodiesMissing, Refused, UnknownOutcome, Stopping, Busy, Failed], description: "Why it failed. With UnknownOutcome it may happen yet, or have happened; else nothing has changed." }
        error: { type: string, description: "The same, for a person." }
    RewindRequest:
      type: object
      required: [bucket, to]
      additionalProperties: false
      properties:
        bucket: { type: string }
        prefix: { type: string, default: "", description: Of the keys. }
        to: { type: string, description: "A time like 2026-12-24T18:00:00Z, or an index of the log." }
        index: { type: integer, minimum: 1, description: "As the first answer says. Without it, a rewind begins." }
        after: { type: string, description: "The `next` of the last answer." }
        perform: { type: boolean, default: false, description: Else the answer tells what would be done. }
    Rewind:
      type: object
      required: [index, keys]
      additionalProperties: false
      properties:
        index: { type: integer, minimum: 1, description: "Where the log was when the rewind began. A rewind to it undoes this one." }
        keys:
          type: array
          description: Without those that are as they were.
          items:
            type: object
            required: [key, outcome, bytes]
            additionalProperties: false
            properties:
              key: { type: string }
              outcome:
                type: string
                enum: [bring_back, replace, remove, written_meanwhile, unknown]
                description: "The last two stay as they are: with `unknown` nobody can tell whether the object was there."
              bytes: { type: integer, minimum: 0, description: "Of the object that was there, or else of the one that is removed." }
        next: { type: string, description: There are more keys after this one. }
    NodeID: { type: integer, minimum: 1, maximum: 9223372036854775807 }
    HostAndPort:
      type: string
      maxLength: 255
      description: "`host:port`, or `[::1]:port`: where the other nodes reach it."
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
            - CredentialsUnavailable
            - CrossSiteRequest
            - DidNotCatchUp
            - HistoryChanged
            - IdentityTaken
            - InternalError
            - InvalidArgument
            - InvalidBucketState
            - LosesQuorum
            - MalformedRequest
            - MethodNotAllowed
            - NoLeader
            - NoSuchBucket
            - NoSuchNode
            - NodeStopped
            - NodeUnreachable
            - NotEmpty
            - OutdatedDisk
            - NotFound
            - NotTakenOver
            - Refused
            - ServiceUnavailable
            - SlowDown
            - SnapshotFailed
            - StorageFull
            - TooManyMembers
            - Unauthorized
            - UnknownHost
            - UnknownOutcome
            - UnsupportedMediaType
            - UnsupportedVersion
        message: { type: string, description: "What is wrong, and what to do." }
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
              key: { type: string, description: "Missing: the change is one of the bucket." }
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
              actor: { type: string, description: "The id of a user or a session, or the canonical id of an account." }
        position: { type: string, description: Everything up to here was told. }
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
        index: { type: integer, minimum: 1 }
        verdict:
          type: string
          enum: [equal, incomplete, different]
          description: "`incomplete`: those that have told their digest agree, but not all have told it or finished their check. `different`: digests differ, or a store is damaged."
        nodes:
          type: array
          items:
            type: object
            required: [id]
            additionalProperties: false
            properties:
              id: { $ref: "#/components/schemas/NodeID" }
              digest: { type: string, minLength: 32, maxLength: 32 }
              agrees: { type: boolean, description: Whether it is the digest of most members; not there where no majority has one. }
              records:
                type: string
                enum: [sound, damaged, checking, unknown]
                description: "Only with `deep`. `checking`: the time was over first. `unknown`: the member is not heard from."
    Status:
      type: object
      required: [node_id, state, term, commit_index, applied_index, last_index, version, supported_version, digest, nodes, bodies]
      additionalProperties: false
      properties:
        snapshot_export: { $ref: "#/components/schemas/SnapshotExport" }
        restore: { $ref: "#/components/schemas/Restore" }
        program_version: { type: string, description: "Of the node that answers, with its commit." }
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
        supported_version: { type: integer, minimum: 0, description: The newest cluster version that the node knows. }
        digest: { type: string, description: Of the state at `applied_index`. Nodes with the same index have the same digest. }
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
              connection_error: { type: string, description: Why the node that answers has no connection to the member. }
              problems:
                type: array
                description: Why the member is not healthy. docs/operations/monitor.md lists the codes.
                items:
                  type: object
                  required: [code, message]
                  additionalProperties: false
                  properties:
                    code: { type: string }
                    message: { type: string }
        operation:
          type: object
          description: The operation on the members that is under way; only the leader knows of it.
          required: [kind, node, step, step_ms]
          additionalProperties: false
          properties:
            kind: { type: string, enum: [add, remove, replace, change_address] }
            node: { $ref: "#/components/schemas/NodeID" }
            new_node: { $ref: "#/components/schemas/NodeID" }
            step: { type: string, enum: [contacting, adding, catching_up, changing, taking_back] }
            step_ms: { type: integer, minimum: 0 }
        store:
          type: object
          description: What this node knows of its own key-value store.
          required: [checking, rebuilds]
          additionalProperties: false
          properties:
            damage: { type: string, description: What a check has found; not there while the store is sound. }
            checking: { type: boolean }
            checked_ms_ago: { type: integer, minimum: 0, description: Not there before the first check of this store has ended. }
            rebuilds: { type: integer, minimum: 0, description: Since the start. }
        bodies:
          type: object
          required: [missing, missing_bytes, unnamed, repaired, repaired_bytes, damaged_blocks, repaired_blocks, abandoned]
          additionalProperties: false
          properties:
            missing: { type: integer, minimum: 0 }
            missing_bytes: { type: integer, minimum: 0 }
            unnamed: { type: integer, minimum: 0 }
            held: { type: integer, minimum: 0 }
            repaired: { type: integer, minimum: 0 }
            repaired_bytes: { type: integer, minimum: 0 }
            damaged_blocks: { type: integer, minimum: 0 }
            repaired_blocks: { type: integer, minimum: 0 }
            abandoned: { type: integer, minimum: 0 }
            scrub:
              type: object
              required: [verified_bytes, total_bytes]
              additionalProperties: false
              properties:
                verified_bytes: { type: integer, minimum: 0 }
                total_bytes: { type: integer, minimum: 0 }
