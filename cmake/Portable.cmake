# The launcher of the portable archives, and the link options of a program that brings its own libraries (packaging/portable/README.md).
option(REDOUBT_PORTABLE "Link the program for the loader and the libraries in lib/redoubt" OFF)

add_executable(redoubt_launcher EXCLUDE_FROM_ALL packaging/portable/launcher.c)
target_include_directories(redoubt_launcher PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_options(redoubt_launcher PRIVATE ${REDOUBT_WARNINGS})
set_target_properties(redoubt_launcher PROPERTIES LINK_OPTIONS "-static-pie;-Wl,-z,relro,-z,now")

if(REDOUBT_PORTABLE)
  # Unlike DT_RUNPATH, DT_RPATH also applies to the libraries' own dependencies, and takes precedence over LD_LIBRARY_PATH. The absolute path
  # is needed where /proc is not mounted.
  target_link_options(redoubt PRIVATE LINKER:--dynamic-linker=/usr/lib/redoubt/ld.so LINKER:--disable-new-dtags)
  set_target_properties(redoubt PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN/../lib/redoubt;/usr/lib/redoubt")
  # A PKCS#11 module or an NSS module that was built for an older glibc asks for these parts of it. They must match the bundled C library.
  target_link_libraries(redoubt PRIVATE -Wl,--push-state,--no-as-needed -l:libdl.so.2 -l:libpthread.so.0 -l:librt.so.1 -l:libutil.so.1
                        -l:libresolv.so.2 -Wl,--pop-state)
endif()
