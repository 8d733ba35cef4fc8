#include "rpc/protocols/capnp/method_codec.h"
#include "schema/fields.h"

namespace holdfast::rpc {

namespace {

using Events = schema::Events;

struct ListEventsMethod : Translation<&Events::Client::listRequest, ListEvents> {
  static ListEvents read(Params::Reader params) {
    const auto in = params.getFilter();
    EventFilter filter{{},
                       string_of(in.getService()),
                       string_of(in.getLock()),
                       string_of(in.getPrefix()),
                       string_of(in.getUser()),
                       time_of(in.getSinceMs()),
                       time_of(in.getUntilMs())};
    for (const auto kind : in.getKinds()) filter.kinds.push_back(enum_of<EventKind>(kind));
    return {.filter = std::move(filter), .after = string_of(params.getAfter()), .fold = params.getFold()};
  }
  static void write(const ListEvents& request, Params::Builder params) {
    const EventFilter& filter = request.filter;
    auto out = params.initFilter();
    auto kinds = out.initKinds(static_cast<unsigned>(filter.kinds.size()));
    for (unsigned i = 0; i < kinds.size(); ++i) kinds.set(i, static_cast<Events::Kind>(filter.kinds[i]));
    out.setService(as_text(filter.service));
    out.setLock(as_text(filter.lock));
    out.setPrefix(as_data(filter.prefix));
    out.setUser(as_text(filter.user));
    out.setSinceMs(count_of(filter.since));
    out.setUntilMs(count_of(filter.until));
    params.setAfter(as_text(request.after));
    params.setFold(request.fold);
  }

  static bool has_key(timeline::Type type) { return timeline::group_of(type) == timeline::Group::kKeyLocks; }
  static void fill(const EventList& list, Events::EventList::Builder ok) {
    auto events = ok.initEvents(static_cast<unsigned>(list.events.size()));
    for (unsigned i = 0; i < events.size(); ++i) {
      const timeline::Event& event = list.events[i];
      auto out = events[i];
      out.setType(static_cast<Events::Type>(event.type));
      out.setCause(static_cast<Events::Cause>(event.cause));
      out.setTimeMs(count_of(event.time));
      out.setRevision(event.revision.value());
      out.setUser(as_text(event.user));
      has_key(event.type) ? out.setKey(as_data(event.subject)) : out.setName(as_text(event.subject));
      out.setId(as_text(event.id));
      out.setDetail(as_text(event.detail));
      out.setReason(as_text(event.reason));
      if (i >= list.folded.size() || list.folded[i].changes < 2) continue;
      auto folded = out.initFolded();
      folded.setChanges(list.folded[i].changes);
      folded.setKeys(list.folded[i].keys);
      folded.setSinceMs(count_of(list.folded[i].since));
      folded.setAtLeast(list.folded[i].at_least);
    }
    auto complete = ok.initComplete(static_cast<unsigned>(list.complete_since.size()));
    for (unsigned i = 0; i < complete.size(); ++i) {
      complete[i].setKind(static_cast<Events::Kind>(list.complete_since[i].first));
      complete[i].setSinceMs(count_of(list.complete_since[i].second));
    }
    ok.setNewest(as_text(list.newest));
  }
  static EventList parse(Events::EventList::Reader ok) {
    EventList list{{}, {}, string_of(ok.getNewest())};
    for (const auto in : ok.getEvents()) {
      const auto type = enum_of<timeline::Type>(in.getType());
      list.events.push_back({type,
                             enum_of<timeline::Cause>(in.getCause()),
                             has_key(type) ? string_of(in.getKey()) : string_of(in.getName()),
                             string_of(in.getId()),
                             string_of(in.getDetail()),
                             string_of(in.getUser()),
                             time_of(in.getTimeMs()),
                             {},
                             Revision(in.getRevision()),
                             string_of(in.getReason())});
      const auto folded = in.getFolded();
      if (folded.getChanges() == 0) continue;
      list.folded.resize(ok.getEvents().size());
      list.folded[list.events.size() - 1] = {folded.getChanges(), folded.getKeys(),
                                             time_of(folded.getSinceMs()), folded.getAtLeast()};
    }
    for (const auto in : ok.getComplete())
      list.complete_since.emplace_back(enum_of<EventKind>(in.getKind()), time_of(in.getSinceMs()));
    return list;
  }
};

struct ListLossesMethod : Translation<&Events::Client::lossesRequest, ListLosses> {
  static ListLosses read(Params::Reader) { return {}; }
  static void write(const ListLosses&, Params::Builder) {}
  static void fill(const LossList& list, Events::LossList::Builder ok) {
    auto services = ok.initServices(static_cast<unsigned>(list.services.size()));
    for (unsigned i = 0; i < services.size(); ++i) {
      const LossList::Loss& loss = list.services[i];
      services[i].setService(as_text(loss.service));
      services[i].setLost(loss.lost);
      services[i].setInstances(loss.instances);
      services[i].setLastId(as_text(loss.last_id));
      services[i].setLastMs(count_of(loss.last));
    }
  }
  static LossList parse(Events::LossList::Reader ok) {
    LossList list;
    for (const auto in : ok.getServices())
      list.services.push_back({string_of(in.getService()), in.getLost(), in.getInstances(),
                               string_of(in.getLastId()), time_of(in.getLastMs())});
    return list;
  }
};

}  // namespace

std::vector<ApiMethod> event_methods() {
  return {api_method<Events, ListEventsMethod>("list"), api_method<Events, ListLossesMethod>("losses")};
}

}  // namespace holdfast::rpc
