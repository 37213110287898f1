// Destroy reports a key as gone only when it is.
#include <gmock/gmock.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <thread>

#include "tests/unit/pkcs11/limited_hsm.h"

namespace rempart::pkcs11::destroy_test {
namespace {

namespace fs = std::filesystem;
using test::Works;
using testing::HasSubstr;

// Makes file permissions apply to root too: on this thread, and on those that it starts.
class WithoutOverride {
 public:
  WithoutOverride() {
    EXPECT_EQ(syscall(SYS_capget, &header_, before_.data()), 0);
    auto reduced = before_;
    reduced[0].effective &= ~(1U << CAP_DAC_OVERRIDE | 1U << CAP_DAC_READ_SEARCH);
    EXPECT_EQ(syscall(SYS_capset, &header_, reduced.data()), 0);
  }
  ~WithoutOverride() { syscall(SYS_capset, &header_, before_.data()); }
  WithoutOverride(const WithoutOverride&) = delete;
  WithoutOverride& operator=(const WithoutOverride&) = delete;

 private:
  __user_cap_header_struct header_{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, 2> before_{};
};

class DestroyTest : public test::LimitedHsm {
 protected:
  void SetUp() override {
    ASSERT_TRUE(Works(Open()));
    ASSERT_TRUE(Works(token_->Make("key", KeyType::kAes256)));
  }
  void SetWritable(bool writable) const {
    fs::permissions(TokenFolder(), fs::perms::owner_write, writable ? fs::perm_options::add : fs::perm_options::remove);
  }
  void ExpectKept(const std::string& words) {
    for (int attempt = 0; attempt < 3; ++attempt) {
      const Status gone = token_->Destroy("key");
      ASSERT_FALSE(gone);
      EXPECT_EQ(gone.error().kind, ErrorKind::kTransient);
      EXPECT_THAT(gone.error().message, HasSubstr(words));
    }
    EXPECT_EQ(Objects(), 1);
  }
  void ExpectDestroyed() {
    EXPECT_TRUE(Works(token_->Destroy("key")));
    EXPECT_EQ(Objects(), 0);
    EXPECT_EQ(token_->Destroy("key").error().kind, ErrorKind::kNotFound);
  }

  WithoutOverride permissions_;
};

TEST_F(DestroyTest, FailsWhileTheFolderIsReadOnly) {
  SetWritable(false);
  ExpectKept("cannot write to");
  EXPECT_EQ(Calls("C_Login"), 1) << "other keys are not disturbed";
  SetWritable(true);
  ExpectDestroyed();
}

TEST_F(DestroyTest, FindsAKeyAgainThatSoftHsmDroppedWithoutItsFile) {
  hsm_.Fail("hang C_DestroyObject");
  std::jthread destroying([this] { EXPECT_EQ(token_->Destroy("key").error().kind, ErrorKind::kTransient); });
  AwaitCalls("C_DestroyObject hangs", 1);
  SetWritable(false);
  hsm_.Fail("");
  destroying.join();
  ExpectKept("cannot write to");
  EXPECT_TRUE(token_->Has("key").value());
  SetWritable(true);
  ExpectDestroyed();
}

TEST_F(DestroyTest, FailsWhileSoftHsmCannotReadTheKeysFile) {
  token_.reset();
  fs::path file;
  for (const auto& one : fs::directory_iterator(TokenFolder()))
    if (one.path().extension() == ".object" && one.path().filename() != "token.object") file = one.path();
  fs::permissions(file, fs::perms::none);
  ASSERT_TRUE(Works(Open()));
  ExpectKept("cannot read");
  fs::permissions(file, fs::perms::owner_read | fs::perms::owner_write);
  ExpectDestroyed();
}

TEST_F(DestroyTest, FailsIfTheModuleReportsSuccessAndKeepsTheKey) {
  hsm_.Fail("fail 0 C_DestroyObject");
  ExpectKept("still has the key");
  hsm_.Fail("");
  ExpectDestroyed();
}

}  // namespace
}  // namespace rempart::pkcs11::destroy_test
