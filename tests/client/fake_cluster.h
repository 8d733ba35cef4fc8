#pragma once

#include "tests/client/fake_service.h"

namespace holdfast::fake {

schema::Cluster::Client make_cluster(Service::Visit visit);
schema::Auth::Client make_auth(Service::Visit visit);

}  // namespace holdfast::fake
