// Writes the file SYNCED (docs/formats/metadata.md), which `RocksDBSyncedLengths` reads.
#pragma once

#include "opened_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <mutex>
#include <optional>

// From CChecksum, whose header is for C.
extern "C" uint32_t cchecksum_crc32c(uint32_t crc, const void *bytes, size_t count);

// The file may claim less than is on the disk, but never more. So a length is written after the sync that it reports, and needs no
// sync of its own, while an entry is durably removed before its log is deleted. If our file cannot be updated, it is removed.
class SyncedLengths {
  public:
    explicit SyncedLengths(const std::string &directory) : directory(directory), path(directory + "/SYNCED") {}

    ~SyncedLengths() {
        if (descriptor >= 0) {
            fdatasync(descriptor);
            close(descriptor);
        }
        if (directoryDescriptor >= 0) close(directoryDescriptor);
    }

    // Called when CURRENT names a new manifest. Until then, the file of the last opening still applies.
    void takeOver() {
        const std::lock_guard lock(mutex);
        // That file may belong to another user, or be a hard link that a copy of the store shares.
        if (!isKept) {
            unlink(path.c_str());
            identity = readIdentity().value_or("");
        }
        isKept = true;
        save(true);
    }

    void record(uint64_t file, uint64_t length) {
        const std::lock_guard lock(mutex);
        Entry *const known = find(file);
        Entry *const entry = known ? known : find(0);
        if (!entry) return;
        *entry = {file, length};
        if (isKept) save(!known);
    }

    // For when this file may have been deleted, or replaced by an older copy.
    void rewrite() {
        const std::lock_guard lock(mutex);
        if (isKept) save(true);
    }

    // Returns false if the disk may still have the entry.
    bool forget(uint64_t file) {
        const std::lock_guard lock(mutex);
        Entry *const entry = find(file);
        if (entry) *entry = {};
        return !isKept || (!entry && descriptor >= 0) || save(true);
    }

  private:
    struct Entry {
        uint64_t file, length;
    };

    // One sector, so that a power loss is unlikely to tear it.
    struct {
        uint64_t checksum = 0, layout = 1;
        Entry entries[31] = {};
    } contents;
    static_assert(sizeof contents == 512 && std::endian::native == std::endian::little);

    Entry *find(uint64_t file) {
        const auto found = std::ranges::find(contents.entries, file, &Entry::file);
        return found == std::end(contents.entries) ? nullptr : found;
    }

    // Returns whether the file is now up to date or gone.
    bool save(bool isDurable) {
        if (descriptor < 0 || opened.isLost()) {
            // First, because reading the id needs a descriptor.
            if (descriptor >= 0) close(descriptor);
            descriptor = -1;
            // A copy of this store gets our lengths, and is then refused for what it lacks. Another store must keep its own.
            // If the id cannot be read, the next call tries again.
            const std::optional<std::string> found = readIdentity();
            if (!identity.empty() && found != identity && found != "") return false;
            descriptor = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
            opened = OpenedFile(path);
            isDurable = true;
        }
        contents.checksum = cchecksum_crc32c(0, &contents.layout, sizeof contents - sizeof contents.checksum);
        // RocksDB syncs a new log before the directory that names it.
        if (descriptor >= 0 && (!isDurable || syncDirectory()) && pwrite(descriptor, &contents, sizeof contents, 0) == sizeof contents &&
            (!isDurable || fdatasync(descriptor) == 0)) {
            return true;
        }
        if (descriptor >= 0) close(descriptor);
        descriptor = -1;
        return (unlink(path.c_str()) == 0 || errno == ENOENT) && syncDirectory();
    }

    // RocksDB's random id of the store that is in the directory now. Empty if there is none, and nullopt after any other error.
    std::optional<std::string> readIdentity() const {
        const int file = open((directory + "/IDENTITY").c_str(), O_RDONLY | O_CLOEXEC);
        if (file < 0 && errno == ENOENT) return "";
        if (file < 0) return std::nullopt;
        char text[64];
        const ssize_t count = read(file, text, sizeof text);
        close(file);
        if (count < 0) return std::nullopt;
        return std::string(text, count);
    }

    // The directory stays open, so that this also works when the process has run out of descriptors.
    bool syncDirectory() {
        if (directoryDescriptor < 0) directoryDescriptor = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return directoryDescriptor >= 0 && fsync(directoryDescriptor) == 0;
    }

    const std::string directory, path;
    std::string identity;
    std::mutex mutex;
    int descriptor = -1, directoryDescriptor = -1;
    OpenedFile opened;
    bool isKept = false;
};
