/// All that `Authorization` knows of this request. The real type would bring every operation into the instrumented build.
package struct CreateBucket {
    package var cause: ChangeCause?

    package init(name: String, owner: Owner, location: String, documents: BucketDocuments) {}
}
