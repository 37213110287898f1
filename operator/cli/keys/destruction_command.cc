#include "operator/cli/keys/destruction_command.h"

#include <CLI/CLI.hpp>

#include "operator/cli/common/flags.h"

namespace rempart::cli {
namespace {

CLI::App* AddDestructionAction(CLI::App& key, DestructionArguments& arguments, DestructionArguments::Action action,
                               const char* name, const char* about) {
  return key.add_subcommand(name, about)->callback([&arguments, action] { arguments.action = action; });
}

void AddDestroyedKeyName(CLI::App& command, DestructionArguments& arguments) {
  command.add_option("NAME", arguments.name, "Name of the TenantKey")->required();
  AddNamespaceFlag(command, arguments.ns, "Its namespace; defaults to the context's namespace");
}

void AddDestroy(CLI::App& key, DestructionArguments& arguments) {
  auto* destroy = AddDestructionAction(key, arguments, DestructionArguments::Action::kDestroy, "destroy",
                                       "Request, approve or cancel the destruction of a key");
  destroy->footer(
      "A key is destroyed only after a tenant's request, an admin's approval, and the region's waiting period.\n"
      "The request disables the key at once.\n"
      "Exit status: 0 confirmed by the key service, 1 refused or too late, 2 an error or not confirmed.\n\n"
      "  kubectl rempart key destroy payments -n acme              # the tenant\n"
      "  kubectl rempart key destroy payments -n acme --approve    # an admin of the region\n"
      "  kubectl rempart key destroy payments -n acme --cancel     # either, until the period ends");
  AddDestroyedKeyName(*destroy, arguments);
  auto* approve = destroy->add_flag("--approve", arguments.approve, "Approve the request, as an admin of the region");
  destroy->add_flag("--cancel", arguments.cancel, "Cancel the destruction")->excludes(approve);
  destroy->add_option("--request", arguments.request, "With --approve: approve only the request with this ID")
      ->needs(approve);
  destroy->add_flag("-y,--yes", arguments.yes, "Do not ask for the key's name");
  AddDryRunFlag(*destroy, arguments.dry_run, "Print what would happen, and change nothing");
  AddDurationFlag(*destroy, "--timeout", arguments.timeout,
                  "How long to wait for the key service to confirm; default 1m");
}

void AddCertificate(CLI::App& key, DestructionArguments& arguments) {
  auto* certificate = AddDestructionAction(key, arguments, DestructionArguments::Action::kCertificate, "certificate",
                                           "Get the certificate of a destroyed key");
  certificate->footer(
      "Reads the TenantKey. An admin also gets the certificate after the TenantKey or its namespace was deleted.\n"
      "Exit status: 0 written, 1 there is no certificate, 2 an error.");
  AddExample(*certificate, "key certificate payments -n acme --out payments.json");
  AddDestroyedKeyName(*certificate, arguments);
  certificate->add_option("--out", arguments.file, "File to write; default standard output");
  certificate->add_option("--request", arguments.request, "The request's ID, if several keys had this name");
}

void AddVerifyCertificate(CLI::App& key, DestructionArguments& arguments) {
  auto* verify = AddDestructionAction(key, arguments, DestructionArguments::Action::kVerifyCertificate,
                                      "verify-certificate", "Verify a certificate of destruction, offline");
  verify->footer(
      "Needs no cluster. Get the public key from the region's admins, separately from the certificate.\n"
      "Exit status: 0 verified (\"proven\"), 1 verification failed (\"not proven\"), 2 unknown.\n\n"
      "  kubectl rempart key verify-certificate payments.json --key ledger.pub.pem --ledger export/");
  verify->add_option("FILE", arguments.file, "File that `key certificate` wrote")->required();
  verify
      ->add_option("--key,--public-key", arguments.keys,
                   "File with the ledger's public key, or a folder with *.pub.pem; can be repeated")
      ->required()
      ->allow_extra_args(false);
  verify
      ->add_option("--ledger", arguments.ledger,
                   "Also verify this ledger (an export, a folder or a segment), and that it has the certificate's "
                   "record; can be repeated")
      ->allow_extra_args(false);
  AddOutputFlag(*verify, arguments.format, {"text", "json"});
}

}  // namespace

void AddDestructionCommands(CLI::App& key, DestructionArguments& arguments) {
  AddDestroy(key, arguments);
  AddCertificate(key, arguments);
  AddVerifyCertificate(key, arguments);
}

}  // namespace rempart::cli
