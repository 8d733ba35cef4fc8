#include "base/version.h"

namespace holdfast {

std::string_view release_version() { return HOLDFAST_VERSION; }

}  // namespace holdfast
