#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

#include "config/key_value.h"
#include "rpc/protocols/etcd/status.h"

/// etcd's messages as its JSON gateway reads and writes them. Protobuf's own json_util takes a misspelt
/// comparison for the first one there is, and holds up the loop for 40 ms with a value of 1.5 MiB.
namespace holdfast::rpc::http {

/// Fills `out` from a JSON object; an empty text is one without fields. Unknown fields are ignored.
/// Errors: kInvalidArgument, with the field.
etcd::Outcome<void> read_json(std::string_view text, google::protobuf::Message& out);

/// Appends the message: 64-bit numbers as strings, bytes in base64, what has its default left out.
void write_json(const google::protobuf::Message& message, std::string& out);
/// A key of a range, as write_json() would write its mvccpb.KeyValue.
void write_json(const config::KeyValue& key, bool keys_only, std::string& out);
/// A change, as write_json() would write its mvccpb.Event.
void write_json_event(const config::Change& change, std::string& out);

/// Finds the objects in a text that has one after the other, and comes in pieces.
class JsonObjects {
 public:
  void add(std::string_view piece);
  /// Returns: whether there is a further whole one, then in `object`. What is no object is handed over up to
  /// the end of its line or of the next object, for read_json() to refuse.
  bool next(std::string& object);
  /// Of what is not whole.
  std::size_t pending() const { return text_.size() - taken_; }
  /// What is left, at the end of the text; empty: nothing but space.
  std::string rest() const;

 private:
  std::string text_;
  std::size_t taken_ = 0;  // of text_
  std::size_t seen_ = 0;   // of text_
  int depth_ = 0;          // at seen_
  bool in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace holdfast::rpc::http
