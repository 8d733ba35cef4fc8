#include <holdfast/client.h>

int main() {
  holdfast::client::Client client(*holdfast::client::options_from_environment());
  const auto lock = client.lock("deploy");
  return client.put("user/held", lock->name()) ? 0 : 1;
}
