/// Tags of users, roles and managed policies.
extension Call {
    func tag(_ resource: inout IAMResource) throws(IAMError) {
        resource.tags.merge(try parameters.tags())
        guard resource.tags.count <= Tag.countMax else { throw .tooManyTags }
    }

    func untag(_ resource: inout IAMResource) throws(IAMError) {
        resource.tags.remove(keys: try parameters.texts("TagKeys"))
    }

    func listTags(_ resource: IAMResource) throws(IAMError) -> IAMOutcome {
        IAMOutcome(try page(resource.tags.map { ($0.key.lowercased(), $0) }) { $0.answer }.answer("Tags"))
    }
}
