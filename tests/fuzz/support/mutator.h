/* Mutates encoded protobuf messages field by field. Most changes of single bytes would only break
 * the encoding, and never reach the code behind the decoder. Only the libFuzzer targets have it. */
#ifndef TESTS_FUZZ_SUPPORT_MUTATOR_H
#define TESTS_FUZZ_SUPPORT_MUTATOR_H

#include <protobuf-c/protobuf-c.h>

/* Each target that links the mutator defines the type of its inputs. */
extern const ProtobufCMessageDescriptor *const fuzz_input_type;

#endif
