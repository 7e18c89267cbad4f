cmake_minimum_required(VERSION 3.18)
project(GrapevineClient VERSION 0.9.0 LANGUAGES CXX)

find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
find_package(OpenSSL 3 REQUIRED)
find_package(Threads REQUIRED)

add_library(grapevine_client STATIC src/client.cpp src/connection.cpp src/keys.cpp src/lookup.cpp
            src/parts.cpp src/port_owner.cpp src/publisher.cpp src/requester.cpp src/session.cpp
            src/testing.cpp)
add_library(Grapevine::client ALIAS grapevine_client)
# One unit, because most of the compiler's time goes into the headers of Boost.
set_target_properties(grapevine_client PROPERTIES EXPORT_NAME client UNITY_BUILD ON
                      UNITY_BUILD_BATCH_SIZE 0 POSITION_INDEPENDENT_CODE ON)
target_compile_features(grapevine_client PUBLIC cxx_std_20)
target_include_directories(grapevine_client PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
target_link_libraries(grapevine_client PRIVATE Boost::json OpenSSL::SSL PUBLIC Threads::Threads)

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/Grapevine)
write_basic_package_version_file(GrapevineConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(TARGETS grapevine_client EXPORT GrapevineTargets
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY include/grapevine TYPE INCLUDE)
install(EXPORT GrapevineTargets NAMESPACE Grapevine:: DESTINATION ${package})
install(FILES cmake/GrapevineConfig.cmake ${PROJECT_BINARY_DIR}/GrapevineConfigVersion.cmake
        DESTINATION ${package})
