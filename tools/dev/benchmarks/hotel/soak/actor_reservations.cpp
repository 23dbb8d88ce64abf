// The hotel application's reservation service with one virtual actor for each hotel, instead of SQL. The
// database takes no lock here, so only Troupe's guarantees prevent a double booking.
#include <bit>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "hotel.troupe.hpp"
#include "rooms.troupe.hpp"

namespace hotel {
namespace {

class rooms final : public RoomsService {
 public:
  troupe::task<bool> isAvailable(troupe::context&, std::uint32_t check_in, std::uint32_t check_out) override {
    co_return first_free_room(check_in, check_out) < room_count;
  }

  troupe::task<std::uint32_t> book(troupe::context&, Entry entry) override {
    entry.room = first_free_room(entry.check_in, entry.check_out);
    if (entry.room == room_count)
      throw troupe::application_error(troupe::code::failed_precondition, "the hotel is full");
    auto& taken = state_.edit()->taken;
    if (taken.size() < entry.check_out) taken.resize(entry.check_out);
    for (auto night = entry.check_in; night < entry.check_out; ++night) taken[night] |= 1ULL << entry.room;
#if HOTEL_VERSION >= 2
    entry.note = "booked online";
    ++state_.edit()->note_count;
#endif
    bookings_.append(entry);
    co_return entry.room;
  }

  troupe::task<std::vector<Entry>> bookings(troupe::context&, std::uint64_t first) override {
    std::vector<Entry> entries;
    const auto page = co_await bookings_.read(first, 1000);
    for (const auto& item : page) entries.push_back(item.value);
    co_return entries;
  }

#if HOTEL_VERSION >= 2
  /// Version 1 does not know this count, but must keep it when it saves the state.
  troupe::task<std::uint32_t> noteCount(troupe::context&) override { co_return state_->note_count; }
#endif

 private:
  static constexpr std::uint32_t room_count = 50;

  /// Returns `room_count` if every room is taken for at least one of the nights.
  std::uint32_t first_free_room(std::size_t check_in, std::size_t check_out) {
    std::uint64_t taken = 0;
    for (auto night = check_in; night < std::min(check_out, state_->taken.size()); ++night)
      taken |= state_->taken[night];
    return static_cast<std::uint32_t>(std::countr_one(taken));
  }
};

class reservation_service final : public ReservationService {
 public:
  troupe::task<std::vector<std::uint32_t>> available(troupe::context& ctx, std::vector<std::uint32_t> ids,
                                                     Stay stay) override {
    std::vector<troupe::call<bool>> calls;
    for (const auto id : ids)
      calls.push_back(ctx.actor<Rooms>(id).isAvailable(stay.check_in, stay.check_out));
    const auto has_room = co_await troupe::when_all(std::move(calls));
    std::vector<std::uint32_t> available;
    for (std::size_t i = 0; i < ids.size(); ++i)
      if (has_room[i]) available.push_back(ids[i]);
    co_return available;
  }

  troupe::task<std::uint32_t> book(troupe::context& ctx, Booking booking) override {
    const Entry entry{.reference = booking.reference,
                      .check_in = booking.stay.check_in,
                      .check_out = booking.stay.check_out};
    co_return co_await ctx.actor<Rooms>(booking.hotel).book(entry);
  }
};

}  // namespace
}  // namespace hotel

int main(int argc, char** argv) {
  std::string database_uri;
  troupe::program_options options("Runs the reservation service of the hotel application on virtual actors.");
  options.add("database", database_uri, "The PostgreSQL URI.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    troupe::host_virtual<hotel::rooms>(node, {}, troupe::open_store(database_uri));
    node.host<hotel::reservation_service>();
  });
}
