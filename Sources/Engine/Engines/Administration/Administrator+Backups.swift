package import MetadataState

extension Administrator {
    /// Records a good backup once its target has all of it. It is safe to repeat.
    package func noteBackup(_ backup: LastBackup) async throws(AdministrationError) {
        try await write(NoteBackup(backup))
    }
}
