#include "operator/keys/kms/grpc/grpc_adapter.h"

#include <grpc/support/log.h>
#include <grpcpp/create_channel_posix.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_posix.h>
#include <kms.grpc.pb.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "src/base/log.h"

namespace rempart::keys::kms {
namespace {

constexpr int kMaxRequestBytes = 64 * 1024;  // KMS v2 allows 32 KiB of annotations, and 1 KiB for each other field
// A client queues its calls beyond kMaxStreams, whereas a call beyond kMaxThreads fails. So one API server never fails.
constexpr int kMaxStreams = 16, kMaxThreads = 64;
constexpr std::size_t kMaxBufferBytes = std::size_t{64} * 1024 * 1024;
constexpr std::chrono::seconds kDrainTime{3}, kCommandTime{120};

grpc::Status ToGrpc(const Error& error) {
  switch (error.kind) {
    case ErrorKind::kInvalid:
      return {grpc::StatusCode::INVALID_ARGUMENT, error.message};
    case ErrorKind::kNotFound:
      return {grpc::StatusCode::NOT_FOUND, error.message};
    case ErrorKind::kDenied:
    case ErrorKind::kConflict:
      return {grpc::StatusCode::FAILED_PRECONDITION, error.message};
    default:
      return {grpc::StatusCode::UNAVAILABLE, error.message};
  }
}

class KmsService final : public v2::KeyManagementService::Service {
 public:
  explicit KmsService(Plugin& plugin) : plugin_(plugin) {}

  // A failure is a gRPC error, never a `healthz` text beside a key ID: with that, the API server would go on writing.
  grpc::Status Status(grpc::ServerContext*, const v2::StatusRequest*, v2::StatusResponse* response) override {
    const auto key_id = plugin_.CheckStatus();
    if (!key_id) return ToGrpc(key_id.error());
    response->set_version("v2");
    response->set_healthz("ok");
    response->set_key_id(*key_id);
    return grpc::Status::OK;
  }

  grpc::Status Encrypt(grpc::ServerContext*, const v2::EncryptRequest* request,
                       v2::EncryptResponse* response) override {
    const auto encrypted = plugin_.Encrypt(request->plaintext(), request->uid());
    if (!encrypted) return ToGrpc(encrypted.error());
    response->set_ciphertext(encrypted->ciphertext);
    response->set_key_id(encrypted->key_id);
    return grpc::Status::OK;
  }

  grpc::Status Decrypt(grpc::ServerContext*, const v2::DecryptRequest* request,
                       v2::DecryptResponse* response) override {
    auto plaintext = plugin_.Decrypt(request->ciphertext(), request->key_id(), request->uid());
    if (!plaintext) return ToGrpc(plaintext.error());
    response->set_plaintext(*std::move(plaintext));
    return grpc::Status::OK;
  }

 private:
  Plugin& plugin_;
};

class AdminService final : public v2::RempartAdmin::Service {
 public:
  explicit AdminService(Plugin& plugin) : plugin_(plugin) {}

  grpc::Status Run(grpc::ServerContext*, const v2::AdminRequest* request, v2::AdminResponse* response) override {
    const auto result =
        plugin_.Run({request->verb(), {request->arguments().begin(), request->arguments().end()}, request->force()});
    if (!result) return ToGrpc(result.error());
    response->set_json(result->dump());
    return grpc::Status::OK;
  }

 private:
  Plugin& plugin_;
};

class RunningServer final : public GrpcServer {
 public:
  RunningServer(std::unique_ptr<grpc::Service> service, std::unique_ptr<grpc::Server> server)
      : service_(std::move(service)), server_(std::move(server)) {}
  ~RunningServer() override { server_->Shutdown(std::chrono::system_clock::now() + kDrainTime); }
  RunningServer(const RunningServer&) = delete;
  RunningServer& operator=(const RunningServer&) = delete;

  void Serve(int connection) override { grpc::AddInsecureChannelFromFd(server_.get(), connection); }

 private:
  const std::unique_ptr<grpc::Service> service_;
  const std::unique_ptr<grpc::Server> server_;
};

void LogForGrpc(gpr_log_func_args* line) { log::Warn("gRPC reported an error", {{"error", line->message}}); }

}  // namespace

Result<std::unique_ptr<GrpcServer>> GrpcServer::Start(Service service, Plugin& plugin) {
  gpr_set_log_function(LogForGrpc);
  std::unique_ptr<grpc::Service> served;
  if (service == Service::kKms) {
    served = std::make_unique<KmsService>(plugin);
  } else {
    served = std::make_unique<AdminService>(plugin);
  }
  grpc::ServerBuilder builder;
  builder.RegisterService(served.get());
  builder.SetMaxReceiveMessageSize(kMaxRequestBytes);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kMaxStreams);
  // A compressed message would be measured only after it was expanded.
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
  builder.SetResourceQuota(grpc::ResourceQuota().SetMaxThreads(kMaxThreads).Resize(kMaxBufferBytes));
  auto server = builder.BuildAndStart();
  if (!server) return Fail(Error::Internal("cannot start the gRPC server"));
  return std::make_unique<RunningServer>(std::move(served), std::move(server));
}

Result<Json> RunRemotely(int connection, const Command& command) {
  const auto stub = v2::RempartAdmin::NewStub(grpc::CreateInsecureChannelFromFd("localhost", connection));
  v2::AdminRequest request;
  request.set_verb(command.verb);
  request.set_force(command.force);
  for (const std::string& argument : command.arguments) request.add_arguments(argument);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kCommandTime);
  v2::AdminResponse response;
  const grpc::Status status = stub->Run(&context, request, &response);
  if (!status.ok()) return Fail(Error::Transient(status.error_message()));
  return ParseJson(response.json());
}

}  // namespace rempart::keys::kms
