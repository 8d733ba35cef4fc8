#pragma once

#include <string>

#include "tests/sim/catalog/catalog_client.h"

namespace holdfast::sim {

/// Creates a session of the catalog, renews it, and competes for a few keys. It ends the session by
/// destroying it or by letting it expire, and keeps using sessions that have ended. It also writes and
/// deletes keys that other sessions hold.
class SessionClient final : public CatalogClient {
 public:
  SessionClient(Surroundings surroundings, Random random, int number);
  void abandon() override;

 private:
  void act() override;
  void create_session();
  void acquire();
  void edit_keys();
  void write_without_session();
  state::KeyEdit draw_edit(state::KeyEdit::Verb verb);
  std::string draw_key();
  Blob new_value();

  KeptLease lease_;
  LeaseId session_;  // stays set for a while after the session has ended
  const std::string name_;
  int values_ = 0;
};

}  // namespace holdfast::sim
