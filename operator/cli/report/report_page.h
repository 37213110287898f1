// Builds the report's HTML page. Tag and attribute names are the caller's literals; everything else is written as text.
// Owned by ReportHtml, on one thread.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/api/language.h"
#include "src/base/clock.h"

namespace rempart::cli {

using Row = std::vector<std::string>;
using Facts = std::vector<std::pair<std::string, std::string>>;  // label and value

// Tables end after so many rows, and say how many more there are.
inline constexpr std::size_t kReportRows = 2000;

// "2026-12-01 10:00:00" in UTC; "" for none.
std::string ReportTime(std::optional<WallTime> time);

class ReportPage {
 public:
  struct Attribute {
    const char* name;
    std::string_view value;  // empty: left out
  };
  using Attributes = std::initializer_list<Attribute>;

  // Ends its element when it is destroyed.
  class [[nodiscard]] Scope {
   public:
    Scope(ReportPage& page, const char* tag) : page_(page), tag_(tag) {}
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope() { page_.html_.append("</").append(tag_).append(">"); }

   private:
    ReportPage& page_;
    const char* tag_;
  };

  explicit ReportPage(api::Language language) : language_(language) {}

  template <class... Args>
  std::string Say(fmt::format_string<Args...> english, fmt::format_string<Args...> french, Args&&... args) const {
    return api::Say<Args...>(language_, english, french, std::forward<Args>(args)...);
  }

  api::Language language() const { return language_; }

  void Begin(std::string_view title);
  void Chapter(std::string_view title, std::string_view id = "");
  void Section(std::string_view title, std::string_view id = "");
  void Verdict(bool good, std::string_view verdict, std::string_view why);
  void Text(std::string_view text);
  void Note(std::string_view text);  // smaller: a limit or a source
  void List(const std::vector<std::string>& items);
  void Facts(const Facts& facts);
  // A long table is collapsed on a screen. `omitted` counts the rows that the caller has left out.
  void Table(const Row& head, const std::vector<Row>& rows, std::size_t omitted = 0);
  void TableHead(const Row& head);
  void Omitted(std::size_t count);

  Scope Open(const char* tag, Attributes attributes = {});
  void Element(const char* tag, std::string_view text, Attributes attributes = {});
  void Append(std::string_view text);

  std::string Take();  // the whole document

 private:
  void Line(const char* tag, std::string_view text, Attributes attributes = {});
  void Rows(const Row& head, const std::vector<Row>& rows);

  api::Language language_;
  std::string html_;
};

}  // namespace rempart::cli
