#pragma once

#include <vector>

#include "cli/render/template.h"

/// Expands the sections of a checked template, within limits on work and output.
namespace holdfast::cli {

/// Errors: as Template::render().
client::Result<std::vector<Piece>> expand(const std::vector<Template::Node>& nodes, const Answers& answers,
                                          Warnings& warnings);

/// The queries of all tags that an expansion reaches. A section whose data is not in `answers` is skipped.
Queries discover_queries(const std::vector<Template::Node>& nodes, const Answers& answers);

}  // namespace holdfast::cli
