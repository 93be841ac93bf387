/// What a call does, for the audit.
struct AuditEvent {
    var action: String
    /// Names of what it is done to; no secrets.
    var target = ""
    /// Something is carried out, or may be.
    var isCommand = false
}
