#pragma once

#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <string>

// The file that a path led to when we opened it.
class OpenedFile {
  public:
    explicit OpenedFile(const std::string &path = "") : path(path), isKnown(stat(path.c_str(), &opened) == 0) {}

    // Whether something has deleted it, replaced it, or cut it to less than this length. One answer is not enough to say so.
    bool isLost(uint64_t length = 0) const { return isKnown && seemsLost(length) && seemsLost(length); }

    std::string path;

  private:
    bool seemsLost(uint64_t length) const {
        struct stat now;
        if (stat(path.c_str(), &now) != 0) return errno == ENOENT;
        return now.st_ino != opened.st_ino || now.st_dev != opened.st_dev || uint64_t(now.st_size) < length;
    }

    struct stat opened = {};
    bool isKnown;
};
