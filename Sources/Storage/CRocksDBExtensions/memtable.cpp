// RocksDB's skip list with a cheaper comparison. Debian's build checks the list's order in assertions, which triples the number of
// comparisons, and each of RocksDB's own goes through two virtual calls and a performance counter.
#include "CRocksDBControl.h"

#include <rocksdb/memtablerep.h>
#include <rocksdb/options.h>

#include <algorithm>
#include <cstring>
#include <endian.h>

// As in control.cpp.
struct rocksdb_options_t {
    rocksdb::Options rep;
};

// The public header declares this, but the library exports it only if its compiler happened not to inline every call.
[[gnu::weak]] rocksdb::Slice rocksdb::GetLengthPrefixedSlice(const char *bytes) {
    uint32_t count = 0;
    for (int shift = 0; shift < 32; shift += 7) {
        const uint8_t byte = *bytes++;
        count |= uint32_t(byte & 0x7F) << shift;
        if (byte < 0x80) break;
    }
    return Slice(bytes, count);
}

namespace {

using rocksdb::MemTableRep;
using rocksdb::Slice;

// An internal key is the user's key and a trailer of eight bytes: a type, then a little-endian sequence number.
class BytewiseOrder final : public MemTableRep::KeyComparator {
  public:
    int operator()(const char *left, const char *right) const override {
        if (!isShort(left) || !isShort(right)) return compareLong(left, right);
        return compareShort(Slice(left + 1, uint8_t(*left)), Slice(right + 1, uint8_t(*right)));
    }

    int operator()(const char *left, const Slice &right) const override {
        return isShort(left) ? compareShort(Slice(left + 1, uint8_t(*left)), right) : compareLong(left, right);
    }

  private:
    static constexpr size_t trailerByteCount = 8;

    // An entry begins with the length of its internal key, as a varint.
    static bool isShort(const char *entry) { return uint8_t(*entry) < 0x80; }

    static uint64_t word(const char *bytes) {
        uint64_t value;
        std::memcpy(&value, bytes, sizeof value);
        return value;
    }

    static int compareShort(Slice left, Slice right) {
        const size_t count = std::min(left.size(), right.size()) - trailerByteCount;
        // The last word may reach into a trailer, where a difference does not count.
        for (size_t at = 0; at < count; at += 8) {
            const uint64_t difference = le64toh(word(left.data() + at) ^ word(right.data() + at));
            if (difference == 0) continue;
            at += __builtin_ctzll(difference) / 8;
            if (at >= count) break;
            return uint8_t(left.data()[at]) - uint8_t(right.data()[at]);
        }
        return breakTie(left, right);
    }

    [[gnu::noinline]] int compareLong(const char *left, const char *right) const { return compareLong(left, decode_key(right)); }

    [[gnu::noinline]] int compareLong(const char *entry, const Slice &right) const {
        const Slice left = decode_key(entry);
        const int order = std::memcmp(left.data(), right.data(), std::min(left.size(), right.size()) - trailerByteCount);
        return order != 0 ? order : breakTie(left, right);
    }

    // One user's key begins with the other. The shorter comes first, and of equal ones the newer.
    static int breakTie(Slice left, Slice right) {
        if (left.size() != right.size()) return left.size() < right.size() ? -1 : 1;
        const auto sequence = [](Slice key) { return le64toh(word(key.data() + key.size() - trailerByteCount)) >> 8; };
        return (sequence(left) < sequence(right)) - (sequence(left) > sequence(right));
    }
};

// It keeps the name of its base class, which goes into the options file.
class BytewiseSkipLists final : public rocksdb::SkipListFactory {
  public:
    using SkipListFactory::CreateMemTableRep;

    MemTableRep *CreateMemTableRep(
        const MemTableRep::KeyComparator &, rocksdb::Allocator *allocator, const rocksdb::SliceTransform *prefixes,
        rocksdb::Logger *logger) override {
        // Never destroyed, because a flush may still be running when the process exits.
        static const auto *order = new BytewiseOrder;
        return SkipListFactory::CreateMemTableRep(*order, allocator, prefixes, logger);
    }
};

}  // namespace

void crocksdb_use_bytewise_memtables(rocksdb_options_t *options) { options->rep.memtable_factory = std::make_shared<BytewiseSkipLists>(); }
