#include "base/crc32c.h"

#include <array>
#include <cstring>

#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

namespace holdfast {
namespace {

constexpr std::uint32_t kPolynomial = 0x82f63b78;  // Castagnoli's, bits reversed

constexpr std::array<std::uint32_t, 256> make_table() {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t rest = byte;
    for (int bit = 0; bit < 8; ++bit) rest = (rest >> 1) ^ ((rest & 1) ? kPolynomial : 0);
    table[byte] = rest;
  }
  return table;
}

constexpr std::array<std::uint32_t, 256> kTable = make_table();

// The processor's instructions for a word, least significant byte first, and for a byte.
#if defined(__x86_64__)
#define HOLDFAST_WITH_CRC __attribute__((target("sse4.2")))
HOLDFAST_WITH_CRC inline std::uint32_t add_word(std::uint32_t rest, std::uint64_t word) {
  return static_cast<std::uint32_t>(__builtin_ia32_crc32di(rest, word));
}
HOLDFAST_WITH_CRC inline std::uint32_t add_byte(std::uint32_t rest, unsigned char byte) {
  return __builtin_ia32_crc32qi(rest, byte);
}
bool has_instructions() { return __builtin_cpu_supports("sse4.2") != 0; }
#elif defined(__aarch64__) && defined(__AARCH64EL__)
// GCC and clang have no common attribute or built-in function for them.
#define HOLDFAST_WITH_CRC
inline std::uint32_t add_word(std::uint32_t rest, std::uint64_t word) {
  asm(".arch_extension crc\n crc32cx %w0, %w0, %x1" : "+r"(rest) : "r"(word));
  return rest;
}
inline std::uint32_t add_byte(std::uint32_t rest, unsigned char byte) {
  asm(".arch_extension crc\n crc32cb %w0, %w0, %w1" : "+r"(rest) : "r"(std::uint32_t{byte}));
  return rest;
}
bool has_instructions() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#endif

#ifdef HOLDFAST_WITH_CRC
HOLDFAST_WITH_CRC std::uint32_t crc32c_by_instruction(std::uint32_t crc, std::string_view bytes) {
  std::uint32_t rest = ~crc;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    std::uint64_t word;
    std::memcpy(&word, at, sizeof word);
    rest = add_word(rest, word);
  }
  for (; left > 0; --left, ++at) rest = add_byte(rest, static_cast<unsigned char>(*at));
  return ~rest;
}

HOLDFAST_WITH_CRC std::uint32_t crc32c_word_by_instruction(std::uint32_t crc, std::uint64_t word) {
  return ~add_word(~crc, word);
}

bool by_instruction() {
  static const bool there_is_one = has_instructions();
  return there_is_one;
}
#endif

}  // namespace

std::uint32_t crc32c_by_table(std::uint32_t crc, std::string_view bytes) {
  std::uint32_t rest = ~crc;
  for (const char byte : bytes) {
    rest = (rest >> 8) ^ kTable[(rest ^ static_cast<unsigned char>(byte)) & 0xff];
  }
  return ~rest;
}

std::uint32_t crc32c(std::uint32_t crc, std::string_view bytes) {
#ifdef HOLDFAST_WITH_CRC
  if (by_instruction()) return crc32c_by_instruction(crc, bytes);
#endif
  return crc32c_by_table(crc, bytes);
}

std::uint32_t crc32c_number(std::uint32_t crc, std::uint64_t number) {
#ifdef HOLDFAST_WITH_CRC
  if (by_instruction()) return crc32c_word_by_instruction(crc, number);
#endif
  char bytes[8];
  for (char& byte : bytes) {
    byte = static_cast<char>(number & 0xff);
    number >>= 8;
  }
  return crc32c(crc, std::string_view(bytes, sizeof bytes));
}

std::uint32_t crc32c_text(std::uint32_t crc, std::string_view text) {
  return crc32c(crc32c_number(crc, text.size()), text);
}

}  // namespace holdfast
