#include "registry/instance_memory.h"

#include <algorithm>

namespace holdfast::registry {

namespace {

// The row, its index entries, and the change and event that its removal needs.
constexpr std::size_t kInstanceBytes = 1400;
constexpr std::size_t kTagBytes = 48;
constexpr std::size_t kMetadataPairBytes = 112;
constexpr std::size_t kNamedPortBytes = 80;
constexpr std::size_t kMarkBytes = 500;

}  // namespace

std::size_t memory_bytes(std::string_view service, const Instance& instance) {
  // Any worker's note can become the instance's note when another worker recovers or leaves. The quota cannot
  // reject those changes, so the longest note counts in advance.
  std::size_t longest_note = instance.note.size();
  for (const Share& share : instance.shares) longest_note = std::max(longest_note, share.note.size());
  // The indexes contain further copies of both names.
  std::size_t text = 5 * service.size() + 4 * instance.id.size() + instance.address.size() +
                     instance.zone.size() + instance.version.size() + longest_note +
                     instance.check.path.size() + instance.check.port.size();
  for (const std::string& tag : instance.tags) text += tag.size();
  for (const auto& [key, value] : instance.metadata) text += key.size() + value.size();
  for (const auto& [name, port] : instance.ports) text += name.size();
  const std::size_t row = kInstanceBytes + text + text / 8 + kTagBytes * instance.tags.size() +
                          kMetadataPairBytes * instance.metadata.size() +
                          kNamedPortBytes * instance.ports.size();
  // Each worker has an index entry, and its removal needs a change and an event with the whole instance.
  std::size_t bytes = row;
  for (const Share& share : instance.shares) bytes += row + share.note.size();
  return bytes;
}

std::size_t mark_memory_bytes(const InstanceKey& instance) {
  return kMarkBytes + 4 * (instance.first.size() + instance.second.size());
}

}  // namespace holdfast::registry
