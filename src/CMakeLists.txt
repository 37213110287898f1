# The general library. It knows nothing of sovereignty.

# Their definitions are few: a precompiled header serves whoever has these and more.
precompiled_header(precompiled_sources src/precompiled/sources.h fmt::fmt Threads::Threads nlohmann_json::nlohmann_json)
precompiled_header(precompiled_command_line src/precompiled/command_line.h fmt::fmt Threads::Threads nlohmann_json::nlohmann_json CLI11::CLI11)

add_library(rempart_precompiled OBJECT precompiled/json_templates.cc)
target_include_directories(rempart_precompiled PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(rempart_precompiled PUBLIC nlohmann_json::nlohmann_json)

add_library(optimised_templates INTERFACE)  # every program links it
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_library(optimised_strings OBJECT precompiled/optimised_strings.cc)
  set_property(TARGET optimised_strings rempart_precompiled APPEND PROPERTY COMPILE_OPTIONS -O1)
  target_link_options(optimised_templates INTERFACE $<TARGET_OBJECTS:optimised_strings>)  # options come before the objects
  add_dependencies(optimised_templates optimised_strings)
endif()

rempart_library(rempart_base src/base fmt::fmt Threads::Threads nlohmann_json::nlohmann_json)
target_sources(rempart_base PRIVATE $<TARGET_OBJECTS:rempart_precompiled>)
target_link_libraries(rempart_base PRIVATE spdlog::spdlog prometheus-cpp::core OpenSSL::Crypto)
rempart_library(rempart_crypto src/crypto rempart_base)
target_link_libraries(rempart_crypto PRIVATE OpenSSL::Crypto)
rempart_library(rempart_sigstore src/sigstore rempart_crypto)
target_link_libraries(rempart_sigstore PRIVATE OpenSSL::Crypto)
rempart_library(rempart_http src/http rempart_base Boost::headers OpenSSL::SSL OpenSSL::Crypto)
rempart_library(rempart_http_server src/http/server rempart_http)
rempart_library(rempart_pkcs11 src/pkcs11 rempart_crypto pkcs11_header ${CMAKE_DL_LIBS})
target_link_libraries(rempart_pkcs11 PRIVATE OpenSSL::Crypto)
rempart_library(rempart_zstd src/zstd rempart_base ${ZSTD})
rempart_library(rempart_s3 src/s3 rempart_crypto ${CURL})
rempart_library(rempart_oci src/oci rempart_crypto rempart_http)
rempart_library(rempart_oci_curl src/oci/curl rempart_oci ${CURL})
rempart_library(rempart_oci_layout src/oci/layout rempart_oci ${ARCHIVE})
rempart_library(rempart_rest src/rest rempart_http)
set_target_properties(rempart_rest PROPERTIES UNITY_BUILD OFF)
# cpprestsdk's json.h has a unique_ptr of an incomplete type, which Clang rejects where unique_ptr is constexpr.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set_source_files_properties(rest/caller.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON COMPILE_DEFINITIONS _GLIBCXX23_CONSTEXPR=)
endif()
target_link_libraries(rempart_rest PRIVATE ${CPPREST} OpenSSL::SSL)
rempart_library(rempart_manifest src/manifest rempart_base simdjson::simdjson PkgConfig::YAML PkgConfig::YAML_CPP)
rempart_library(rempart_kube src/kube rempart_crypto rempart_http rempart_manifest simdjson::simdjson)
rempart_library(rempart_kube_runtime src/kube/runtime rempart_kube)
rempart_library(rempart_daemon src/daemon rempart_kube rempart_http_server CLI11::CLI11)
set_property(SOURCE daemon/version.cc APPEND PROPERTY COMPILE_DEFINITIONS
             REMPART_VERSION="${PROJECT_VERSION}" REMPART_COMMIT="${REMPART_COMMIT}")
rempart_library(rempart_standalone src/standalone rempart_base OpenSSL::Crypto)
