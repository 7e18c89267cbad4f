#include "control/control.hpp"

namespace grapevine::control {

Refusal other_protocol(Overlay& overlay) {
    if (overlay.gossiperl() != nullptr) {
        return {Refusal::Code::conflict, "gossiperl overlays do not support this",
                "use an overlay with protocol = \"grapevine\"", "overlay"};
    }
    return {Refusal::Code::conflict, "this overlay does not use the gossiperl protocol",
            "use the routes under /v1/overlays, or an overlay with protocol = \"gossiperl\"",
            "overlay"};
}

// Neither waits for the disk: a worker defines its group again if that was lost.
void Control::put_worker(const std::string& overlay, std::uint64_t worker, WorkerSpec spec,
                         JobTaker take, Reply<void> reply) {
    const auto passage = reach(overlay);
    if (!passage) return reply(std::unexpected(passage.error()));
    JobTaker post = [home = passage->home, take = std::move(take)](Outcome<std::vector<Job>> jobs) {
        home([take, jobs = std::move(jobs)]() mutable { take(std::move(jobs)); });
    };
    on(
        overlay,
        [worker, spec = std::move(spec), post = std::move(post)](
            OverlayGroups& groups, Reply<void> put) { put(groups.put_worker(worker, spec, post)); },
        std::move(reply));
}

void Control::answer_jobs(const std::string& overlay, std::uint64_t worker, JobAnswers answers,
                          Reply<void> reply) {
    on(
        overlay,
        [worker, answers = std::move(answers)](OverlayGroups& groups, Reply<void> answered) {
            answered(groups.answer_jobs(worker, answers));
        },
        std::move(reply));
}

}  // namespace grapevine::control
