#pragma once

#include "base/result.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

/// The two forms of an error: base/result.h inside, schema/api.capnp on the wire.
namespace holdfast {

inline void write_error(const Error& error, schema::Error::Builder out) {
  out.setCode(static_cast<std::uint16_t>(error.code));
  out.setMessage(as_text(error.message));
  out.setRevision(error.revision.value());
}

inline Error read_error(schema::Error::Reader error) {
  return {static_cast<Errc>(error.getCode()), string_of(error.getMessage()), Revision(error.getRevision())};
}

}  // namespace holdfast
