# What `cmake --install` puts where. A component is a Debian package of hack/package: operator, keys, airlock, plugin.
set(DOC ${CMAKE_INSTALL_DATAROOTDIR}/doc)
set(MAN ${CMAKE_INSTALL_MANDIR}/man1)
set(generated ${CMAKE_BINARY_DIR}/install)

install(DIRECTORY crds/ DESTINATION ${CMAKE_INSTALL_DATADIR}/rempart/crds COMPONENT operator
        FILES_MATCHING PATTERN "*.yaml" PATTERN source EXCLUDE)
install(PROGRAMS operator/cli/common/kubectl_complete-rempart DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT plugin)
install(DIRECTORY charts/helm-plugin DESTINATION ${CMAKE_INSTALL_DATADIR}/rempart USE_SOURCE_PERMISSIONS COMPONENT plugin)
install(FILES deploy/audit/audit-policy.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/rempart/audit COMPONENT plugin)
install(FILES deploy/kms/rempart-kms.service deploy/kms/rempart-kms.socket DESTINATION lib/systemd/system COMPONENT keys)
install(FILES deploy/kms/encryption-config.yaml deploy/kms/softhsm2.conf deploy/kms/static-pod.yaml
        DESTINATION ${CMAKE_INSTALL_DATADIR}/rempart/kms COMPONENT keys)

# Written by the programs themselves, so that both say what --help and `completion` say.
set(made)
function(written_by program file)
  add_custom_command(OUTPUT ${generated}/${file} COMMAND ${CMAKE_COMMAND} -E make_directory ${generated}
                     COMMAND ${ARGN} > ${generated}/${file} DEPENDS ${program} ${CMAKE_SOURCE_DIR}/hack/package.d/man.py
                     ${CMAKE_SOURCE_DIR}/hack/generate.d/program_help.py VERBATIM)
  set(made ${made} ${generated}/${file} PARENT_SCOPE)
endfunction()
foreach(pair rempart-operator=operator rempart-keys=keys rempart-airlock=airlock kubectl-rempart=plugin)
  string(REPLACE "=" ";" pair ${pair})
  list(GET pair 0 program)
  list(GET pair 1 component)
  install(TARGETS ${program} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
  install(FILES ${CMAKE_SOURCE_DIR}/LICENSE DESTINATION ${DOC}/${program} RENAME copyright COMPONENT ${component})
  if(REMPART_FOR_PACKAGES)
    install(DIRECTORY ${CMAKE_BINARY_DIR}/lib/${program} DESTINATION lib COMPONENT ${component})
    install(FILES /usr/share/doc/libstdc++6/copyright DESTINATION ${DOC}/${program} RENAME copyright.libstdc++ COMPONENT ${component} OPTIONAL)
  endif()
  written_by(${program} ${program}.1 python3 -B ${CMAKE_SOURCE_DIR}/hack/package.d/man.py ${CMAKE_CROSSCOMPILING_EMULATOR}
             $<TARGET_FILE:${program}>)
  install(FILES ${generated}/${program}.1 DESTINATION ${MAN} COMPONENT ${component})
endforeach()
set(completion_bash ${CMAKE_INSTALL_DATADIR}/bash-completion/completions kubectl-rempart)
set(completion_zsh ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions _kubectl-rempart)
set(completion_fish ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d kubectl-rempart.fish)
foreach(shell bash zsh fish)
  list(GET completion_${shell} 0 folder)
  list(GET completion_${shell} 1 name)
  written_by(kubectl-rempart completion.${shell} ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:kubectl-rempart> completion ${shell})
  install(FILES ${generated}/completion.${shell} DESTINATION ${folder} RENAME ${name} COMPONENT plugin)
endforeach()
add_custom_target(install_files DEPENDS ${made})
