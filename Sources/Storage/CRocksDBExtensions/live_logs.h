#pragma once

#include "opened_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <map>
#include <mutex>
#include <vector>

// The write-ahead logs and manifests that the store has created and still needs, by their ids in SYNCED.
class LiveLogs {
  public:
    struct Loss {
        std::string path;
        bool isManifest, isNewest, isNews;
    };

    static bool isManifest(uint64_t file) { return file % 2 == 1; }

    void add(uint64_t file, const std::string &path) {
        const std::lock_guard lock(mutex);
        logs[file] = {OpenedFile(path)};
        newest[isManifest(file)] = file;
    }

    void record(uint64_t file, uint64_t length) {
        const std::lock_guard lock(mutex);
        if (const auto found = logs.find(file); found != logs.end()) found->second.length = length;
    }

    void remove(uint64_t file) {
        const std::lock_guard lock(mutex);
        logs.erase(file);
    }

    void examineAllNext() {
        const std::lock_guard lock(mutex);
        nextRound = {};
    }

    // A loss stays until its file is removed, because the next write makes a truncated file long again.
    // The older logs, which can be many, and the files' contents are examined at most ten times a second.
    std::vector<Loss> losses() {
        const std::lock_guard lock(mutex);
        const auto now = std::chrono::steady_clock::now();
        const bool examinesAll = now >= nextRound;
        if (examinesAll) nextRound = now + std::chrono::milliseconds(100);
        std::vector<Loss> found;
        for (auto &[file, log] : logs) {
            const bool isNewest = file == newest[isManifest(file)];
            const bool isDue = !log.isLost && (isNewest || (examinesAll && !isManifest(file)));
            const bool isNews = isDue && (log.opened.isLost(log.length) || (examinesAll && log.beginsWithZeros()));
            log.isLost |= isNews;
            if (log.isLost) found.push_back({log.opened.path, isManifest(file), isNewest, isNews});
        }
        return found;
    }

  private:
    struct Log {
        OpenedFile opened;
        uint64_t length = 0;
        bool isLost = false;

        // A truncation just before a write leaves the right length, and a hole. No record has a header of zeros.
        bool beginsWithZeros() const {
            const int descriptor = length > 0 ? open(opened.path.c_str(), O_RDONLY | O_CLOEXEC) : -1;
            if (descriptor < 0) return false;
            uint64_t header;
            const bool isZero = read(descriptor, &header, sizeof header) == sizeof header && header == 0;
            close(descriptor);
            return isZero;
        }
    };

    std::mutex mutex;
    std::map<uint64_t, Log> logs;
    // The ids of the log and of the manifest that are being written.
    uint64_t newest[2] = {};
    std::chrono::steady_clock::time_point nextRound;
};
