#include "cli/keys/file_format.h"

#include "cli/arguments.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

void add_format(CLI::App& command, FileFormat& target) {
  add_choice(command, "--format", target,
             {{"json", FileFormat::kJson},
              {"dotenv", FileFormat::kDotenv},
              {"env-file", FileFormat::kEnvFile},
              {"dir", FileFormat::kDirectory}},
             "File format. json (default): any key and value; dotenv: NAME=VALUE lines, quoted for shells; "
             "env-file: the same without quotes, for docker and kubectl; dir: one file per key");
}

client::Result<void> check_import_entry(const KeySet& keys, std::string_view key, std::string_view value) {
  if (keys.values.size() >= kMaxImportKeys) {
    return invalid("contains more than " + std::to_string(kMaxImportKeys) + " keys, " +
                   kImportLimit.explanation);
  }
  if (key.size() + value.size() > kValueLimit.bytes) {
    return invalid("contains the entry " + printable_excerpt(key) + ", which " + too_large(kValueLimit));
  }
  return {};
}

}  // namespace holdfast::cli
