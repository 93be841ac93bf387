import BodyIdentity

/// What `StoreLayout` needs of the store. Its file also has the parser of a body's id.
package enum ObjectDataStore {
    struct Directory {
        init(of id: BodyID) {}
    }

    static let formerBodiesName = ""
}
