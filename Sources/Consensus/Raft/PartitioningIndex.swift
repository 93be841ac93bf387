extension RandomAccessCollection {
    /// Where the elements begin that belong to the second part of a collection that has all of its first part before them: a
    /// binary search. It is that of swift-algorithms, which would be a dependency for this alone.
    @inlinable
    package func partitioningIndex(where belongsInSecondPartition: (Element) -> Bool) -> Index {
        var (start, count) = (startIndex, count)
        while count > 0 {
            let middle = index(start, offsetBy: count / 2)
            if belongsInSecondPartition(self[middle]) {
                count /= 2
            } else {
                start = index(after: middle)
                count -= count / 2 + 1
            }
        }
        return start
    }
}
