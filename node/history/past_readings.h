#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/history/change_finder.h"
#include "node/history/change_folder.h"
#include "node/history/past_index.h"
#include "node/history/past_reads.h"

/// One object for each read of the past that is under way. The caller keeps it alive.
namespace holdfast::node {

/// What they share.
class PastReading : public std::enable_shared_from_this<PastReading> {
 public:
  struct World {
    const state::Machine& machine;
    Loop& loop;
    PastIndex& index;
    ChangeFinder& finder;
  };
  virtual ~PastReading() = default;

 protected:
  // Keys or changes at a time. What they take is known only when they have come.
  static constexpr std::size_t kFewestAtATime = 64;
  static constexpr std::size_t kMostAtATime = 2048;
  static constexpr std::size_t kLooksPerTurn = 2048;

  explicit PastReading(const World& world) : world_(world) {}

  /// How many more to ask for if `had` took `bytes`, and so many bytes have room.
  static std::size_t at_a_time(std::size_t had, std::size_t bytes, std::size_t room);
  /// The machine is another one than when the read began.
  bool is_exchanged() const { return exchanges_ != world_.index.exchanges(); }
  void begin() { exchanges_ = world_.index.exchanges(); }
  /// Runs `then` unless this is gone by then.
  template <typename F>
  auto guard(F then) {
    return [self = weak_from_this(), then = std::move(then)](auto&&... args) mutable {
      if (const auto alive = self.lock()) then(std::forward<decltype(args)>(args)...);
    };
  }
  void post(Callback<void()> then) { world_.loop.post(guard(std::move(then))); }

  const World world_;

 private:
  std::uint64_t exchanges_ = 0;
};

class RangeReading final : public PastReading {
 public:
  using Done = Callback<void(Result<PastPage>)>;
  RangeReading(const World& world, PastRange wanted, Done done);
  /// Begins, or begins again when what was found is void.
  void start();

 private:
  bool is_void() const;
  void find();
  void found(Result<std::vector<config::Change>> replaced);
  void take();
  void count();
  void count_all(config::KeyRange rest);
  std::optional<std::uint64_t> count_back() const;
  void finish(Result<PastPage> page) { std::exchange(done_, {})(std::move(page)); }

  const PastRange wanted_;
  Done done_;
  config::KeyRange rest_;
  std::optional<std::string> next_;
  std::vector<config::PastKey> keys_;  // that were found last
  PastPage page_;
  std::size_t bytes_ = 0;  // of it
};

class ChangesReading final : public PastReading {
 public:
  using Done = Callback<void(Result<ChangesPage>)>;
  ChangesReading(const World& world, PastChanges wanted, Done done);
  void start();

 private:
  void find();
  std::optional<std::string> find_folded();
  void keep_newest();
  void fetch();
  void take(Result<std::vector<config::Change>> changes);
  /// Finishes with the page, after it has added what the folded changes stand for.
  void finish_page();
  void finish(Result<ChangesPage> page) { std::exchange(done_, {})(std::move(page)); }

  const PastChanges wanted_;
  Done done_;
  config::KeyRange rest_;
  std::size_t next_range_ = 0;  // of wanted_.further_ranges
  std::optional<ChangeFolder> folder_;
  std::vector<config::PastChange> found_;  // then in the order of the answer
  Revision oldest_kept_;                   // an older change does not fit into the page
  Revision newest_;                        // later changes would be missed for the keys already visited
  std::size_t asked_ = 0;                  // for so many of them
  ChangesPage page_;
  std::size_t bytes_ = 0;
};

}  // namespace holdfast::node
