#include <holdfast/client.h>

#include <iostream>

int main() {
  holdfast::client::Client client(holdfast::client::options_from_environment().value());
  auto changes = client.watch("user/held").value();
  const auto service =
      client.register_instance("user", {.id = "user-1", .address = "127.0.0.1", .port = 8082}).value();
  const auto lock = client.lock("deploy").value();
  if (!client.put("user/held", lock.name())) return 1;
  std::cout << changes.next().value().entry.value << "\n";
}
