#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

namespace grapevine::client {

/// Finds the subscribers of a topic, in a time that does not grow with those of other topics.
///
/// Source: the "sublist" of NATS, a tree with one level for each token of the patterns.
///
/// Memory: one node for each distinct beginning of a pattern.
template <typename Subscriber>
class TopicIndex {
public:
    /// `pattern` has the syntax of TopicPattern. Adding a pair again changes nothing.
    void add(std::string_view pattern, Subscriber subscriber) {
        Node* node = &root_;
        for (bool has_more = true; has_more;) {
            const Split split = split_first(pattern);
            std::unique_ptr<Node>& child = node->children[std::string(split.token)];
            if (!child) child = std::make_unique<Node>();
            node = child.get();
            pattern = split.rest;
            has_more = split.has_rest;
        }
        node->subscribers.insert(subscriber);
    }
    /// Does nothing if the pair is absent.
    void remove(std::string_view pattern, Subscriber subscriber) {
        remove_below(root_, pattern, subscriber);
    }
    [[nodiscard]] bool is_empty() const { return root_.children.empty(); }

    /// Calls `visit` with the set of subscribers of each pattern that matches. It must not change
    /// the index. A token of the topic that looks like a wildcard can repeat a set.
    void match(std::string_view topic, const auto& visit) const {
        match_below(root_, topic, visit);
    }

private:
    struct Node {
        std::map<std::string, std::unique_ptr<Node>, std::less<>> children;
        std::set<Subscriber> subscribers;

        [[nodiscard]] const Node* child(std::string_view token) const {
            const auto found = children.find(token);
            return found == children.end() ? nullptr : found->second.get();
        }
    };
    struct Split {
        std::string_view token;
        std::string_view rest;
        bool has_rest = false;
    };

    static Split split_first(std::string_view text) {
        const std::size_t dot = text.find('.');
        if (dot == std::string_view::npos) return {text, {}, false};
        return {text.substr(0, dot), text.substr(dot + 1), true};
    }

    // NOLINTNEXTLINE(misc-no-recursion): a pattern has at most kTopicBytesMax bytes.
    static void remove_below(Node& node, std::string_view pattern, Subscriber subscriber) {
        const Split split = split_first(pattern);
        const auto found = node.children.find(split.token);
        if (found == node.children.end()) return;
        Node& child = *found->second;
        if (split.has_rest) {
            remove_below(child, split.rest, subscriber);
        } else {
            child.subscribers.erase(subscriber);
        }
        if (child.subscribers.empty() && child.children.empty()) node.children.erase(found);
    }

    // NOLINTNEXTLINE(misc-no-recursion): as above.
    static void match_below(const Node& node, std::string_view topic, const auto& visit) {
        if (const Node* const all = node.child(">")) visit(all->subscribers);
        const Split split = split_first(topic);
        for (const Node* const child : {node.child(split.token), node.child("*")}) {
            if (child == nullptr) continue;
            if (split.has_rest) {
                match_below(*child, split.rest, visit);
            } else {
                visit(child->subscribers);
            }
        }
    }

    Node root_;
};

}  // namespace grapevine::client
