#pragma once

#include <cstdint>

#include "base/ids.h"
#include "schema/fields.h"

/// What is asked of locks in messages: those of the API, and commands. `Record`: the operation of the log, or
/// the library's.
namespace holdfast {

/// Every encoding of a lock request contains these fields, so a new option belongs here.
template <typename Record>
void write_acquire(const Record& acquire, auto out) {
  out.setLock(as_text(acquire.lock));
  out.setLease(number_of(acquire.lease));
  out.setMode(static_cast<decltype(out.asReader().getMode())>(acquire.mode));
  out.setOwner(as_text(acquire.owner));
  out.setQueue(acquire.queue);
  out.setBounded(acquire.wait.has_value());
  if (acquire.wait) out.setWaitMs(count_of(*acquire.wait));
  out.setAttempt(acquire.attempt);
}

template <typename Record>
Record read_acquire(auto in) {
  Record acquire;
  acquire.lock = string_of(in.getLock());
  acquire.lease = LeaseId(in.getLease());
  acquire.mode = enum_of<decltype(acquire.mode)>(in.getMode());
  acquire.owner = string_of(in.getOwner());
  acquire.queue = in.getQueue();
  if (in.getBounded()) acquire.wait = time_of(in.getWaitMs());
  acquire.attempt = in.getAttempt();
  return acquire;
}

void write_leases(const auto& leases, auto out) {
  for (unsigned i = 0; i < out.size(); ++i) out.set(i, number_of(leases[i]));
}

/// What came with feature level 8. What is empty takes no room.
template <typename Record>
void write_terms(const Record& acquire, auto out) {
  const auto& terms = acquire.terms;
  if (!acquire.also.empty())
    write_texts(acquire.also, out.initAlso(static_cast<unsigned>(acquire.also.size())));
  out.setPermits(terms.permits);
  out.setDelayMs(count_of(terms.delay));
  if (!terms.once.empty()) out.setOnce(as_text(terms.once));
  if (!terms.value.empty()) out.setValue(as_text(terms.value));
  if (!terms.around.empty())
    write_leases(terms.around, out.initAround(static_cast<unsigned>(terms.around.size())));
}

void read_terms(auto in, auto& acquire) {
  if (in.hasAlso()) acquire.also = read_texts(in.getAlso());
  acquire.terms.permits = in.getPermits();
  acquire.terms.delay = time_of(in.getDelayMs());
  if (in.hasOnce()) acquire.terms.once = string_of(in.getOnce());
  if (in.hasValue()) acquire.terms.value = string_of(in.getValue());
  if (!in.hasAround()) return;
  for (const std::uint64_t lease : in.getAround()) acquire.terms.around.emplace_back(lease);
}

/// The terms of feature level 10.
void write_extended_terms(const auto& terms, auto out) {
  out.setAtLeastMs(count_of(terms.at_least));
  if (!terms.inside.empty())
    write_leases(terms.inside, out.initInside(static_cast<unsigned>(terms.inside.size())));
}

void read_extended_terms(auto in, auto& terms) {
  terms.at_least = time_of(in.getAtLeastMs());
  if (!in.hasInside()) return;
  for (const std::uint64_t lease : in.getInside()) terms.inside.emplace_back(lease);
}

/// The terms of feature level 13.
void write_limits(const auto& terms, auto out) {
  out.setDeferRun(terms.defers_run);
  out.setAtMostMs(count_of(terms.at_most));
}

void read_limits(auto in, auto& terms) {
  terms.defers_run = in.getDeferRun();
  terms.at_most = time_of(in.getAtMostMs());
}

/// The API's Acquire.
template <typename Record>
void write_lock_request(const Record& acquire, auto out) {
  write_acquire(acquire, out);
  write_terms(acquire, out);
  write_extended_terms(acquire.terms, out);
  out.setSequence(acquire.sequence);
  out.setKeepMs(count_of(acquire.terms.keep));
  write_limits(acquire.terms, out);
}

template <typename Record>
Record read_lock_request(auto in) {
  auto acquire = read_acquire<Record>(in);
  read_terms(in, acquire);
  read_extended_terms(in, acquire.terms);
  acquire.sequence = in.getSequence();
  acquire.terms.keep = time_of(in.getKeepMs());
  read_limits(in, acquire.terms);
  using Mode = decltype(in.getMode());
  const Mode mode = in.getMode() == Mode::WITH_MINIMUM_HOLD ? in.getActualMode() : in.getMode();
  acquire.mode = enum_of<decltype(acquire.mode)>(mode == Mode::EXCLUSIVE_ON_TERMS ? Mode::EXCLUSIVE : mode);
  return acquire;
}

void write_downgrade(const auto& record, auto out) {
  out.setLock(as_text(record.lock));
  out.setLease(number_of(record.lease));
  out.setToken(record.token.value());
}

template <typename Record>
Record read_downgrade(auto in) {
  return {string_of(in.getLock()), LeaseId(in.getLease()), Token(in.getToken())};
}

/// Of a release or a request to resign.
void write_succession(const auto& record, auto out) {
  out.setLock(as_text(record.lock));
  out.setToken(record.token.value());
  if (!record.successor.empty()) out.setSuccessor(as_text(record.successor));
}

template <typename Record>
Record read_succession(auto in) {
  return {string_of(in.getLock()), Token(in.getToken()), string_of(in.getSuccessor())};
}

void write_proclamation(const auto& record, auto out) {
  out.setLock(as_text(record.lock));
  out.setToken(record.token.value());
  out.setValue(as_text(record.value));
}

template <typename Record>
Record read_proclamation(auto in) {
  return {string_of(in.getLock()), Token(in.getToken()), string_of(in.getValue())};
}

void write_unlock(const auto& record, auto out) {
  out.setLock(as_text(record.lock));
  out.setToken(record.token.value());
  out.setAtOnce(record.at_once);
  out.setBy(as_text(record.eviction.by));
  out.setWhy(as_text(record.eviction.why));
}

template <typename Record>
Record read_unlock(auto in) {
  return {string_of(in.getLock()),
          Token(in.getToken()),
          in.getAtOnce(),
          {string_of(in.getBy()), string_of(in.getWhy())}};
}

}  // namespace holdfast
