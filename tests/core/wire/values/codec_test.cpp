// Converts the value types of schemas/ to messages and back, and compares the result with what Cap'n Proto's
// own Readers and Builders see.
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "core/wire/values/messages.hpp"
#include "depot.troupe.hpp"
#include "sample.troupe.hpp"

namespace {

using sample::Expression;
using sample::Shape;

static_assert(std::is_aggregate_v<sample::Everything> &&
              std::is_nothrow_move_constructible_v<sample::Everything>);
static_assert(std::same_as<decltype(sample::Tree::next), troupe::box<sample::Tree>>);
static_assert(std::same_as<decltype(sample::Team::lead), sample::Person>, "a list breaks the cycle");
static_assert(std::same_as<decltype(sample::Forms::color), std::optional<common::Color>>);
static_assert(std::same_as<decltype(sample::Generics::pair), sample::Pair<std::string, std::int32_t>>);
static_assert(std::same_as<decltype(sample::Foreign::marker), troupe::opaque_value>);

static_assert(sample::max_items == 100 && sample::ratio == 0.1F && sample::Defaults::limit == -5);
static_assert(sample::lowest == INT64_MIN && sample::highest == UINT64_MAX);
static_assert(sample::greeting == "say \"std::$hi$\"?\?!\n" && sample::favorite == common::Color::dark_blue);

sample::Everything make_everything() {
  sample::Everything all;
  all.lists = {.voids = {{}, {}},
               .flags = {true, false, true},
               .bytes = {0, 255},
               .colors = {common::Color::default_},
               .texts = {"", std::string("a\0b", 3)},
               .blobs = {troupe::to_bytes("blob"), {}},
               .rows = {{}, {1.5, -2}},
               .points = {{.x = 1}, {.y = 2}}};
  all.shape.style.fill = Shape::Style::Fill::pattern{""};
  all.shape.which = Shape::label{.text = "north", .anchor = Shape::label::Anchor::point{{.x = 4}}};
  all.forms = {.note = "", .limit = 0, .color = common::Color::red};
  all.forms.by_name["home"].y = 7;
  all.forms.by_number = {{-1, {"minus"}}, {0, {}}};
  all.forms.tables.emplace_back()[true] = 0.5F;
  all.generics.pair = {.first = "one", .second = 1};
  all.generics.swapped.pair.second = "second";
  all.generics.triple.third.x = 3;
  all.generics.unbound.first = troupe::opaque_value::of(std::string("any"));
  using outcome = decltype(all.generics.outcome);
  all.generics.outcome.which = outcome::retry{outcome{.which = outcome::value{{"done"}}}};
  all.tree.next.emplace().children.emplace_back().by_name["leaf"].paired.emplace().second.label = "deep";
  const Expression two{.which = Expression::number{2}};
  all.expression.which =
      Expression::product{.left = two, .right = Expression{.which = Expression::sum{{two, two}}}};
  all.team.lead.teams_by_role["chair"].members.push_back({.name = "ann"});
  all.names = {
      .class_ = "c", .errno_ = 2, .std = "s", .user_id = 3, .unknown_fields_ = true, .selected = true};
  all.names.kind = sample::Names::Kind::variant{"v"};
  all.foreign.any = troupe::opaque_value::of(common::Point{.x = 9});
  all.inner.outers.emplace_back().inner.level = sample::Outer::Level::high;
  return all;
}

}  // namespace

TEST_CASE("a value equals its decoded message") {
  for (const auto& value : {sample::Everything(), make_everything()})
    CHECK(convert<sample::Everything>(value) == value);
}

TEST_CASE("a copy is independent, and equality sees a change at any depth") {
  const auto original = make_everything();
  auto copy = original;
  CHECK(copy == original);
  SUBCASE("in a box") { copy.tree.next->children[0].by_name["leaf"].paired->second.label = "other"; }
  SUBCASE("in the presence of an optional value") { copy.forms.note.reset(); }
  SUBCASE("in an opaque value") { copy.foreign.any = troupe::opaque_value::of(common::Point{.x = 8}); }
  SUBCASE("in a named union") { copy.names.kind = sample::Names::Kind::delete_{}; }
  CHECK(copy != original);
  CHECK(original == make_everything());
  CHECK(Shape{.which = Shape::radius{1}} != Shape{.which = Shape::side{1}});
}

TEST_CASE("a box can be assigned a part of its own value") {
  sample::Tree list;
  list.next.emplace().next.emplace().label = "last";
  list.next = std::move(list.next->next);
  CHECK(list.next->label == "last");
}

TEST_CASE("a new value and an empty message both have the schema's defaults") {
  const sample::Defaults expected{.flag = true,
                                  .tiny = -128,
                                  .small = 65535,
                                  .signed_ = INT64_MIN,
                                  .unsigned_ = UINT64_MAX,
                                  .single = 0.1F,
                                  .infinite = -std::numeric_limits<double>::infinity(),
                                  .color = common::Color::default_,
                                  .text = std::string(sample::greeting),
                                  .data = {std::byte{0}, std::byte{255}},
                                  .numbers = {1, -2},
                                  .point = {.x = 1, .y = 2},
                                  .points = {{.x = 3}},
                                  .wrapped = 7,
                                  .counts = {{"a", 1}},
                                  .pair = {.first = "1st"}};
  CHECK(sample::Defaults() == expected);
  CHECK(troupe::from_message<sample::Defaults>(build_message([](auto) {})) == expected);
  CHECK(sample::Foreign().unit == static_cast<std::uint16_t>(legacy::Unit::FOOT));
}

TEST_CASE("an empty value is not replaced by the field's default") {
  const sample::Defaults emptied{.flag = false,
                                 .text = {},
                                 .data = {},
                                 .numbers = {},
                                 .point = {},
                                 .points = {},
                                 .wrapped = 0,
                                 .counts = {}};
  CHECK(convert<sample::Defaults>(emptied) == emptied);
}

TEST_CASE("a Reader sees the fields of a value") {
  const auto encoded = troupe::opaque_value::of(make_everything());
  const auto all = encoded.reader().getAs<sample::zero_copy::Everything>();
  CHECK(all.getDefaults().getTiny() == -128);
  CHECK(all.getDefaults().getPoint().getY() == 2);
  CHECK(all.getLists().getVoids().size() == 2);
  CHECK(all.getLists().getFlags()[2]);
  CHECK(all.getLists().getTexts()[1].size() == 3);
  CHECK(all.getLists().getRows()[1][1] == -2);
  CHECK(all.getShape().getStyle().getFill().getPattern().size() == 0);
  CHECK(all.getShape().getLabel().getAnchor().getPoint().getX() == 4);
  CHECK(all.getForms().hasNote());
  CHECK(all.getForms().hasLimit());
  CHECK_FALSE(all.getForms().hasTags());
  CHECK(all.getForms().getByNumber().getEntries()[0].getKey().getValue() == -1);
  CHECK(all.getGenerics().getPair().getSecond().getValue() == 1);
  CHECK(all.getExpression().getProduct().getRight().getSum()[1].getNumber() == 2);
  CHECK(all.getForeign().getAny().getAs<common::zero_copy::Point>().getX() == 9);
}

TEST_CASE("a value has the fields that a Builder has set") {
  const auto all =
      troupe::from_message<sample::Everything>(build_message([](capnp::AnyPointer::Builder root) {
        auto built = root.initAs<sample::zero_copy::Everything>();
        built.initDefaults().setSmall(1);
        built.initLists().initTexts(2).set(1, "second");
        built.initShape().initLine().setVertical(-3);
        auto entries = built.initForms().initByName().initEntries(2);
        for (int x = 0; auto entry : entries) {
          entry.setKey("repeated");
          entry.initValue().setX(++x);
        }
        built.initForeign().initMarker().initPosition().setY(5);
      }));
  CHECK(all.defaults == sample::Defaults{.small = 1});
  CHECK(all.lists == sample::Lists{.texts = {"", "second"}});
  CHECK(all.shape == Shape{.which = Shape::line{Shape::line::vertical{-3}}});
  CHECK(all.forms == sample::Forms{.by_name = {{"repeated", {.x = 2}}}});
  CHECK(all.foreign.marker.reader().getAs<legacy::Marker>().getPosition().getY() == 5);
}

TEST_CASE("a union whose copy and comparison are compiled once behaves like any other") {
  using sample::LargeUnions;
  const LargeUnions leaf{.which = LargeUnions::m1{"leaf"}, .named = LargeUnions::Named::m2{7}};
  auto root = leaf;
  root.which = LargeUnions::children{{leaf, {}}};
  root.named = LargeUnions::Named::next{leaf};
  CHECK(root != leaf);
  CHECK(convert<LargeUnions>(root) == root);
  CHECK(std::get<LargeUnions::children>(root.which).value.front() == leaf);
  CHECK(std::visit([](const auto& member) { return sizeof member; }, leaf.named) == 1);
}

TEST_CASE("an older version changes a list without erasing newer fields, union members or enumerants") {
  using depot::NewerItem;
  std::vector<NewerItem> items = {
      {.name = "plain"},
      {.name = "sofa", .size = NewerItem::Size::large, .which = NewerItem::courier{"ups"}, .weight = 40},
      {.name = "pen", .which = NewerItem::shelf{3}, .tags = {"blue"}}};
  auto older = convert<std::vector<depot::Item>>(items);
  CHECK(older[0].name == "plain");
  CHECK(std::holds_alternative<troupe::unknown_member>(older[1].which));

  older[1].count = items[1].count = 2;
  older.erase(older.begin());
  items.erase(items.begin());
  older.push_back({.name = "added"});
  items.push_back({.name = "added"});
  CHECK(convert<std::vector<NewerItem>>(older) == items);
}
