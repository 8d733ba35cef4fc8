#include "client/cpp/link/io_thread.h"

#include <exception>
#include <future>
#include <optional>
#include <utility>

namespace holdfast::sdk {

IoThread::~IoThread() { stop(); }

void IoThread::start(Callback<void(net::EventLoop&)> begin, Callback<void()> end) {
  std::promise<void> running;
  auto started = running.get_future();
  thread_ = std::thread(
      [this, begin = std::move(begin), end = std::move(end), running = std::move(running)]() mutable {
        std::optional<net::EventLoop> loop;
        try {
          loop.emplace();
          begin(*loop);
        } catch (...) {
          running.set_exception(std::current_exception());
          return;
        }
        {
          std::lock_guard guard(mutex_);
          loop_ = &*loop;
        }
        id_ = std::this_thread::get_id();
        running.set_value();
        loop->run();
        end();
        std::vector<Callback<void()>> dropped;  // not while the mutex is held
        std::lock_guard guard(mutex_);
        loop_ = nullptr;
        id_ = std::thread::id();
        dropped.swap(posted_);
      });
  try {
    started.get();
  } catch (...) {
    thread_.join();
    throw;
  }
}

void IoThread::post(Callback<void()> task) {
  std::lock_guard guard(mutex_);
  if (loop_ == nullptr) {
    return;
  }
  posted_.push_back(std::move(task));
  if (posted_.size() == 1) {
    loop_->post([this]() { run_posted(); });
  }
}

void IoThread::run_posted() {
  {
    std::lock_guard guard(mutex_);
    running_.swap(posted_);
  }
  for (auto& task : running_) {
    task();
  }
  running_.clear();
}

void IoThread::stop() {
  {
    std::lock_guard guard(mutex_);
    if (loop_ != nullptr) {
      loop_->stop();
    }
  }
  if (is_current()) {
    thread_.detach();
  } else if (thread_.joinable()) {
    thread_.join();
  }
}

bool IoThread::is_current() const { return id_ == std::this_thread::get_id(); }

}  // namespace holdfast::sdk
