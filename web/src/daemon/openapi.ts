// Generated from /v1/openapi.json by `npm run types`. Do not edit.
export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        Labels: {
            [key: string]: string;
        };
        SqlValue: string | number | null;
        Problem: {
            type: string;
            title: string;
            status: number;
            detail: string;
            cure?: string;
            field?: string;
            draft?: string;
            to_sign?: string;
        };
        Health: {
            status: "alive";
        };
        Readiness: {
            is_ready: true;
            conditions: string[];
        };
        Condition: {
            name: string;
            subject?: string;
            severity: "warning" | "error";
            text: string;
            cure: string;
            since_ms: number;
        };
        Info: {
            version: string;
            node_name: string;
            uptime_ms: number;
            resident_bytes: number;
            overlays: number;
            state_folder: string;
            config_file: string;
            is_ready: boolean;
            not_ready?: string[];
            conditions: components["schemas"]["Condition"][];
            dns_address?: string;
            dns_domains: string[];
            xds_address?: string;
        };
        ReloadProblem: {
            text: string;
            cure: string;
        };
        Reload: {
            is_complete: boolean;
            problems: components["schemas"]["ReloadProblem"][];
            keys_needing_restart: string[];
        };
        ReportedCondition: {
            name: "template_held" | "template_failing" | "handler_held" | "handler_failing" | "program_failing" | "turn_blocked" | "render_loop" | "render_waiting" | "render_file_failing" | "template_incomplete" | "container_failing" | "container_engine_failing";
            subject: string;
            text: string;
            cure: string;
        };
        ConditionReport: {
            reporter: string;
            conditions?: components["schemas"]["ReportedCondition"][];
        };
        Metrics: string;
        OpenApiDocument: Record<string, never>;
        SeedReport: {
            seed: string;
            result: "answered" | "silent" | "resolving" | "unknown_name" | "port_closed" | "unreachable" | "prohibited" | "other_version" | "self";
            text: string;
            cure: string;
        };
        Pressure: {
            member: string;
            member_name: string;
            backlog: number;
            rate: number;
            limit: number;
            since_ms: number;
        };
        OverlaySetting: {
            name: string;
            value: string;
            source: "stored" | "configuration" | "overlay";
        };
        Overlay: {
            name: string;
            protocol: "grapevine" | "gossiperl" | "";
            id: string;
            member_name: string;
            incarnation: number;
            bind: string;
            advertise: string[];
            seeds: string[];
            seed_reports?: components["schemas"]["SeedReport"][];
            key_ids: number[];
            operators?: string[];
            profile: string;
            detector: "rings" | "swim" | "heartbeat" | "phi" | "";
            dissemination: "tree" | "rumor" | "";
            zone_label?: string;
            history_prefixes?: string[];
            service_policy?: string;
            subscriber_topics?: string[];
            cipher: string;
            labels: components["schemas"]["Labels"];
            origin: "file" | "api" | "session";
            state: "starting" | "running" | "left" | "failed";
            view_fingerprint: string;
            members_alive: number;
            members_suspect: number;
            members_dead: number;
            members_left: number;
            local_health: number;
            pressure?: components["schemas"]["Pressure"];
            counters: {
                [key: string]: number;
            };
            settings?: components["schemas"]["OverlaySetting"][];
        };
        OverlayList: {
            overlays: components["schemas"]["Overlay"][];
        };
        OverlaySpec: {
            name: string;
            protocol?: "grapevine" | "gossiperl";
            bind?: string;
            client_key?: string;
            client_port?: number;
            advertise?: string[];
            seeds?: string[];
            keys?: string[];
            operators?: string[];
            admission?: "optional" | "required";
            ticket?: string;
            multicast?: string;
            profile?: "fast" | "lan" | "wan";
            cipher?: "chacha20-poly1305" | "aes-256-gcm";
            member_name?: string;
            labels?: components["schemas"]["Labels"];
            wait_for?: number;
            retention_age_ms?: number;
            retention_bytes?: number;
            detector?: "rings" | "swim" | "heartbeat" | "phi";
            ring_pause_ms?: number;
            heartbeat_interval_ms?: number;
            heartbeat_fail_ms?: number;
            heartbeat_subnet_label?: string;
            phi_interval_ms?: number;
            phi_threshold?: number;
            phi_pause_ms?: number;
            phi_monitors?: number;
            zone_label?: string;
            zone_representatives?: number;
            zone_interval_ms?: number;
            service_policy?: string;
            summary_path?: string;
            summary_interval_ms?: number;
            dissemination?: "tree" | "rumor";
            rumor_direction?: "push" | "pull" | "push-pull";
            rumor_feedback?: "on" | "off";
            rumor_removal?: "counter" | "coin";
            rumor_k?: number;
            rumor_fanout?: number;
            rumor_interval_ms?: number;
            subscriber_topics?: string[];
            local_delivery?: boolean;
        };
        OverlayChange: {
            name?: string;
            protocol?: "grapevine" | "gossiperl";
            bind?: string;
            client_key?: string;
            client_port?: number;
            advertise?: string[];
            seeds?: string[];
            keys?: string[];
            operators?: string[];
            admission?: "optional" | "required";
            ticket?: string;
            multicast?: string;
            profile?: "fast" | "lan" | "wan";
            cipher?: "chacha20-poly1305" | "aes-256-gcm";
            member_name?: string;
            labels?: components["schemas"]["Labels"];
            wait_for?: number;
            retention_age_ms?: number;
            retention_bytes?: number;
            detector?: "rings" | "swim" | "heartbeat" | "phi";
            ring_pause_ms?: number;
            heartbeat_interval_ms?: number;
            heartbeat_fail_ms?: number;
            heartbeat_subnet_label?: string;
            phi_interval_ms?: number;
            phi_threshold?: number;
            phi_pause_ms?: number;
            phi_monitors?: number;
            zone_label?: string;
            zone_representatives?: number;
            zone_interval_ms?: number;
            service_policy?: string;
            summary_path?: string;
            summary_interval_ms?: number;
            dissemination?: "tree" | "rumor";
            rumor_direction?: "push" | "pull" | "push-pull";
            rumor_feedback?: "on" | "off";
            rumor_removal?: "counter" | "coin";
            rumor_k?: number;
            rumor_fanout?: number;
            rumor_interval_ms?: number;
            subscriber_topics?: string[];
            local_delivery?: boolean;
        };
        SeedList: {
            seeds: string[];
        };
        InviteSeeds: {
            seeds?: string[];
        };
        Invitation: {
            token: string;
            expires: null;
        };
        InvitationToken: {
            token: string;
        };
        Owners: {
            key: string;
            owners: {
                id: string;
                name: string;
                zone?: string;
                address?: string;
            }[];
            fingerprint: string;
        };
        Member: {
            id: string;
            name: string;
            status: "alive" | "suspect" | "dead" | "left";
            incarnation: number;
            addresses: string[];
            labels: components["schemas"]["Labels"];
            status_age_ms: number;
            is_self: boolean;
            role?: string;
            is_refused?: boolean;
            may_be_restarting?: boolean;
            path?: "unknown" | "both" | "in only" | "out only" | "relayed" | "none";
            rtt_us?: number;
            is_rtt_measured?: boolean;
        };
        MemberList: {
            members: components["schemas"]["Member"][];
            matched: number;
        };
        MemberEnd: {
            id: string;
            name: string;
        };
        RoundTrip: {
            from: components["schemas"]["MemberEnd"];
            to: components["schemas"]["MemberEnd"];
            estimated_us?: number;
            error_percent?: number;
            measured_us?: number;
            measured_age_ms?: number;
            unknown: string[];
        };
        ReachabilityRow: {
            id: string;
            name: string;
            status: string;
            has_answered: boolean;
            paths: string;
            rtt_us?: (number | null)[];
        };
        ReachabilityTrouble: {
            kind: "one_way" | "both_ways" | "doubtful";
            from: components["schemas"]["MemberEnd"];
            to: components["schemas"]["MemberEnd"];
            text: string;
        };
        Reachability: {
            members: components["schemas"]["ReachabilityRow"][];
            troubles: components["schemas"]["ReachabilityTrouble"][];
        };
        Topology: {
            members: {
                id: string;
                zone: string;
                x_us: number | null;
                y_us: number | null;
            }[];
            links: number[][];
            links_left_out: number;
        };
        KeyValue: {
            key: string;
            value?: string;
            value_base64?: string;
            version: number;
        };
        MemberRecord: {
            member: string;
            version: number;
            items: components["schemas"]["KeyValue"][];
        };
        RecordValue: {
            value: string;
        };
        EventBody: {
            topic: string;
            payload?: string;
            payload_base64?: string;
            trace?: boolean;
            after?: string[];
        };
        PublishReceipt: {
            publisher: string;
            epoch: number;
            sequence: number;
            channel?: number;
            id: string;
        };
        EventRun: {
            sequence: number;
            count: number;
            channel?: number;
        };
        BatchReceipt: {
            publisher: string;
            epoch: number;
            runs: components["schemas"]["EventRun"][];
        };
        EventItem: {
            type: "event";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            id: string;
            publisher: string;
            epoch: number;
            sequence: number;
            channel?: number;
            trace?: boolean;
            after?: string[];
            causal_unknown?: boolean;
            published_at_ms: number;
            topic: string;
            payload?: string;
            payload_base64?: string;
        };
        GapItem: {
            type: "gap";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            publisher: string;
            epoch: number;
            channel?: number;
            first: number;
            last: number;
            is_by_restart?: boolean;
        };
        MemberItem: {
            type: "member";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            kind: string;
            member: components["schemas"]["Member"];
        };
        MembersItem: {
            type: "members";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            kind: "died";
            members: components["schemas"]["Member"][];
        };
        ViewItem: {
            type: "view";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            size: number;
            fingerprint: string;
        };
        RecordChange: {
            key: string;
            value?: string | null;
            value_base64?: string;
        };
        RecordItem: {
            type: "record";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            member: string;
            version: number;
            changes: components["schemas"]["RecordChange"][];
        };
        StateEntry: {
            key: string;
            type: "value" | "counter" | "set";
            version: string;
            value?: string;
            value_base64?: string;
            value_bytes?: number;
            writer?: string;
            expires_at_ms?: number;
            count?: number;
            elements?: string[];
            element_count?: number;
        };
        StateItem: {
            type: "state";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            key: string;
            entry: components["schemas"]["StateEntry"] | null;
        };
        StateReloadItem: {
            type: "state_reload";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            reason: "copied" | "wiped" | "reset";
            dropped: number;
        };
        ServiceInstance: {
            id: string;
            name: string;
            address: string;
            port: number;
            tags: string[];
            metadata: {
                [key: string]: string;
            };
            weight: number;
            status: "passing" | "warning" | "critical" | "starting" | "flapping" | "maintenance";
            status_age_ms: number;
            is_available: boolean;
            reason?: string;
            is_unwatched?: boolean;
            host: string;
            host_id: string;
            host_status: "alive" | "suspect" | "dead" | "left" | "unknown";
            labels: {
                [key: string]: string;
            };
            is_own: boolean;
            policy?: string;
            is_external?: boolean;
            choice?: string;
            rtt_us?: number;
            is_avoided?: boolean;
        };
        ServiceItem: {
            type: "service";
            cursor: string;
            subscription?: string;
            seen_at_ms: number;
            kind: "changed" | "removed";
            instance: components["schemas"]["ServiceInstance"];
        };
        MissedItem: {
            type: "missed";
            cursor: string;
            subscription?: string;
            reason: "unknown_position" | "overrun";
            cause?: string;
            is_covered?: boolean;
            missed: number | null;
        };
        EndedItem: {
            type: "ended";
            reason: "overlay_removed" | "overlay_left" | "token_deleted" | "shutting_down" | "not_reading" | "aggregate_removed" | "service_removed" | "unavailable" | "refused";
        };
        StreamItem: components["schemas"]["EventItem"] | components["schemas"]["GapItem"] | components["schemas"]["MemberItem"] | components["schemas"]["MembersItem"] | components["schemas"]["ViewItem"] | components["schemas"]["RecordItem"] | components["schemas"]["StateItem"] | components["schemas"]["StateReloadItem"] | components["schemas"]["ServiceItem"] | components["schemas"]["MissedItem"] | components["schemas"]["EndedItem"];
        EventPage: {
            items: components["schemas"]["StreamItem"][];
            next: string;
        };
        SocketRequest: {
            type: "subscribe" | "unsubscribe" | "publish";
            id?: string;
            topics?: string[];
            members?: boolean;
            records?: boolean;
            state?: string[];
            services?: string[];
            events?: boolean;
            cursor?: string;
            from?: "oldest" | "now";
            topic?: string;
            payload?: string;
            payload_base64?: string;
            trace?: boolean;
            after?: string[];
        };
        SocketReply: {
            type: "subscribed" | "unsubscribed" | "published" | "error" | "heartbeat";
            id?: string;
            cursor?: string;
            publisher?: string;
            epoch?: number;
            sequence?: number;
            channel?: number;
            event_id?: string;
            problem?: components["schemas"]["Problem"];
        };
        TraceNode: {
            id: string;
            name: string;
            from?: string;
            hops: number;
            repair: "none" | "asked" | "frontier";
            duplicates: number;
            learned_at_us: number;
            after_us?: number;
            hop_us?: number;
            is_skewed: boolean;
            clock: "agreed" | "corrected" | "unchecked" | "estimated";
            skew_us: number;
            round_trip_us?: number;
        };
        MemberName: {
            id: string;
            name: string;
        };
        Trace: {
            id: string;
            publisher: string;
            nodes: components["schemas"]["TraceNode"][];
            edges: {
                from: string;
                to: string;
                hop_us?: number;
            }[];
            untraced: components["schemas"]["MemberName"][];
            lacking: components["schemas"]["MemberName"][];
            silent: components["schemas"]["MemberName"][];
            duplicates: number;
            repairs: number;
        };
        Client: {
            kind: "session" | "stream" | "websocket";
            pid?: number;
            user?: number;
            token?: string;
            address?: string;
            is_dashboard: boolean;
            topics: string[];
            prefixes: string[];
            behind_items: number;
            reports_progress: boolean;
            behind_ms: number;
            missed_events: number;
            ended_ms?: number;
            reason?: "not_reading";
        };
        Clients: {
            clients: components["schemas"]["Client"][];
        };
        StatePage: {
            entries: components["schemas"]["StateEntry"][];
            next: string | null;
        };
        StateLoadEntry: {
            key: string;
            value?: string;
            value_base64?: string;
            expires_at_ms?: number;
            count?: number;
            elements?: string[];
        };
        StateLoad: {
            values?: {
                [key: string]: string;
            };
            entries?: components["schemas"]["StateLoadEntry"][];
            dry_run?: boolean;
            consul_flags?: {
                [key: string]: string;
            };
        };
        KeyVersion: {
            at_ms: number;
            is_deleted: boolean;
            type: "value" | "counter" | "set";
            value?: string;
            value_base64?: string;
            is_cut: boolean;
            is_after_gap?: boolean;
            writer?: string;
            host?: string;
        };
        KeyHistory: {
            key: string;
            versions: components["schemas"]["KeyVersion"][];
        };
        StateChange: {
            value?: string;
            value_base64?: string;
            ttl_ms?: number;
            add?: number;
            subtract?: number;
            request_id?: string;
            elements_add?: string[];
            elements_remove?: string[];
        };
        ServiceSummary: {
            name: string;
            index: number;
            instances: number;
            available: number;
            tags: string[];
        };
        ServiceList: {
            services: components["schemas"]["ServiceSummary"][];
        };
        Service: {
            name: string;
            index: number;
            policy?: string;
            failover?: string;
            instances: components["schemas"]["ServiceInstance"][];
            missing: components["schemas"]["ServiceInstance"][];
        };
        ScrapeTarget: {
            targets: string[];
            labels: {
                [key: string]: string;
            };
        };
        ScrapeTargets: components["schemas"]["ScrapeTarget"][];
        ServiceCheck: {
            type: "process" | "connection" | "http" | "tcp" | "ttl" | "script" | "grpc";
            name?: string;
            target?: string;
            method?: string;
            headers?: {
                [key: string]: string;
            };
            insecure?: boolean;
            tls?: boolean;
            command?: string[];
            interval_ms?: number;
            timeout_ms?: number;
            ttl_ms?: number;
            rise?: number;
            fall?: number;
            remove_after_ms?: number;
        };
        ServiceSpec: {
            id?: string;
            name?: string;
            address?: string;
            port?: number;
            tags?: string[];
            metadata?: {
                [key: string]: string;
            };
            weight?: number;
            needs?: number;
            policy?: string;
            external?: boolean;
            checks?: components["schemas"]["ServiceCheck"][];
        };
        ServiceCheckView: {
            type: "process" | "connection" | "http" | "tcp" | "ttl" | "script" | "grpc";
            name: string;
            target?: string;
            method?: string;
            headers?: {
                [key: string]: string;
            };
            insecure?: boolean;
            tls?: boolean;
            command?: string[];
            interval_ms: number;
            timeout_ms: number;
            ttl_ms: number;
            rise: number;
            fall: number;
            remove_after_ms?: number;
        };
        ServiceDefinition: {
            id: string;
            name: string;
            address: string;
            port: number;
            tags: string[];
            metadata: {
                [key: string]: string;
            };
            weight: number;
            needs?: number;
            policy?: string;
            external?: boolean;
            checks: components["schemas"]["ServiceCheckView"][];
        };
        CheckChange: {
            status: string;
            output: string;
            age_ms: number;
        };
        CheckState: {
            check: components["schemas"]["ServiceCheckView"];
            status: "passing" | "warning" | "critical" | "starting";
            output: string;
            age_ms?: number;
            history: components["schemas"]["CheckChange"][];
        };
        LocalService: {
            service: components["schemas"]["ServiceDefinition"];
            status: "passing" | "warning" | "critical" | "starting" | "flapping" | "maintenance";
            origin: "api" | "file";
            maintenance?: string;
            maintenance_at_ms?: number;
            checks: components["schemas"]["CheckState"][];
        };
        ServiceImport: {
            registration: string;
            tcp?: boolean;
            dry_run?: boolean;
        };
        EndBody: {
            reason: string;
        };
        ServiceReport: {
            check?: string;
            status?: "passing" | "warning" | "critical";
            output?: string;
        };
        MaintenanceBody: {
            reason?: string;
            drain_ms?: number;
            ends_in_ms?: number;
        };
        LocalServiceList: {
            services: components["schemas"]["LocalService"][];
        };
        ServiceReader: {
            host: string;
            kind: "renderer" | "session" | "query" | "stream" | "dns" | "poller" | "daemon";
            who: string;
            count: number;
            state: "reading" | "confirmed" | "assumed" | "behind" | "refused";
            reason?: string;
        };
        ServiceReaders: {
            name: string;
            is_confirmed: boolean;
            readers: components["schemas"]["ServiceReader"][];
        };
        ConfirmBody: {
            drain?: boolean;
            evicted?: string;
            wait_ms?: number;
        };
        AppliedBody: {
            service: string;
            reader: number;
            index: number;
            evicted?: string;
            refusal?: string;
        };
        ProblemDetail: {
            host: string;
            host_id: string;
            instance?: string;
            reason: string;
            since_ms: number;
        };
        Consequence: {
            text: string;
            severity: "warning" | "error";
            service?: string;
        };
        Alert: {
            kind: "service_down" | "service_short" | "partition" | "instances_broken" | "member_dead" | "condition" | "group_at_risk";
            service?: string;
            group?: string;
        };
        OverlayProblem: {
            id: string;
            kind: "member_dead" | "zone_unreachable" | "isolated" | "service_crashed" | "service_failing" | "service_flapping" | "service_short" | "condition" | "service_warning" | "service_unserved";
            severity: "warning" | "error";
            text: string;
            reason: string;
            cure: string;
            since_ms: number;
            service?: string;
            zone?: string;
            condition?: string;
            is_dismissable: boolean;
            count: number;
            details: components["schemas"]["ProblemDetail"][];
            consequences: components["schemas"]["Consequence"][];
            absorbed?: string[];
            is_due?: boolean;
            alerts?: components["schemas"]["Alert"][];
        };
        CriticalAlert: {
            id: string;
            kind: "service_down" | "service_short" | "partition" | "group_at_risk";
            service?: string;
            group?: string;
            text: string;
            since_ms: number;
            is_due: boolean;
            is_testified?: boolean;
            incident?: string;
        };
        Drain: {
            host: string;
            host_id: string;
            service?: string;
            instance?: string;
            reason: string;
            since_ms: number;
            until_ms?: number;
        };
        Failover: {
            service: string;
            reason: string;
            since_ms: number;
        };
        ServiceState: {
            name: string;
            state: "ok" | "degraded" | "short" | "down" | "idle";
            needs: number;
            available: number;
            starting: number;
            drained: number;
            failing: number;
            crashed: number;
            flapping: number;
            lost: number;
            warning?: number;
            proven?: number;
            standby?: number;
            is_optional?: boolean;
        };
        OverlayStatus: {
            overlay: string;
            host: string;
            index: number;
            now_ms: number;
            is_ok: boolean;
            members: number;
            members_dead: number;
            zones: number;
            zone_label?: string;
            instances: number;
            available: number;
            problem_count: number;
            problems: components["schemas"]["OverlayProblem"][];
            alerts?: components["schemas"]["CriticalAlert"][];
            drains: components["schemas"]["Drain"][];
            failovers: components["schemas"]["Failover"][];
            services: components["schemas"]["ServiceState"][];
        };
        InstanceState: {
            host: string;
            host_id: string;
            instance: string;
            zone?: string;
            state: "passing" | "warning" | "starting" | "drained" | "stopping" | "failing" | "crashed" | "flapping" | "lost" | "stopped" | "standby";
            reason?: string;
            since_ms: number;
            is_tcp?: boolean;
        };
        ServiceStatus: {
            name: string;
            state: "ok" | "degraded" | "short" | "down" | "idle";
            needs: number;
            available: number;
            starting: number;
            drained: number;
            failing: number;
            crashed: number;
            flapping: number;
            lost: number;
            warning?: number;
            proven?: number;
            standby?: number;
            is_optional?: boolean;
            instances: components["schemas"]["InstanceState"][];
        };
        DismissalBody: {
            problem: string;
        };
        Dismissed: {
            dismissed: string[];
        };
        RetirementBody: {
            names: string[];
            kind?: string;
            dry_run?: boolean;
        };
        Retired: {
            hosts: string[];
            services: string[];
            skipped: string[];
            in_use?: string[];
        };
        HistoryEntry: {
            at_ms: number;
            kind: "member" | "instance" | "condition" | "drain" | "reconfiguration" | "away" | "failover" | "outage" | "incident" | "key";
            event: "joined" | "died" | "returned" | "left" | "passing" | "warning" | "failing" | "crashed" | "flapping" | "lost" | "removed" | "began" | "ended" | "drained" | "restored" | "reconfigured" | "stopped" | "vanished" | "failed_over" | "failed_back" | "down" | "up" | "opened" | "closed" | "written" | "deleted";
            severity: "info" | "warning" | "error";
            host: string;
            zone?: string;
            service?: string;
            name?: string;
            text: string;
            reason?: string;
            count: number;
            last_at_ms: number;
        };
        History: {
            now_ms: number;
            complete_since_ms: number;
            is_cut: boolean;
            entries: components["schemas"]["HistoryEntry"][];
        };
        QueryCall: {
            id: string;
            name: string;
            payload?: string;
            payload_base64?: string;
            from: components["schemas"]["MemberName"];
            timeout_ms: number;
        };
        SessionNotice: {
            type: "session" | "query" | "drain" | "removed";
            subscription?: string;
            id?: string;
            heartbeat_ms?: number;
            has_batches?: boolean;
            query?: components["schemas"]["QueryCall"];
        };
        PositionItem: {
            type: "position" | "paused";
            subscription: string;
            cursor: string;
            is_doubtful?: boolean;
        };
        BatchItem: {
            type: "batch";
            subscription: string;
            cursor: string;
            life: string;
            offset: number;
            publisher: string;
            epoch: number;
            channel?: number;
            sequence: number;
            published_at_ms: number;
            seen_at_ms: number;
            bytes: number;
        };
        InstancesItem: {
            type: "instances";
            subscription: string;
            is_whole: boolean;
            changed: components["schemas"]["ServiceInstance"][];
            removed: string[];
        };
        FailingItem: {
            type: "failing";
            subscription: string;
            is_whole: boolean;
            added: string[];
            removed: string[];
        };
        ExistenceItem: {
            type: "existence";
            subscription: string;
            is_service: boolean;
        };
        KeysItem: {
            type: "keys";
            subscription: string;
            is_whole: boolean;
            removed: string[];
            changed: components["schemas"]["StateEntry"][];
        };
        StaleItem: {
            type: "stale";
            subscription: string;
            problem: components["schemas"]["Problem"];
        };
        JobItem: {
            type: "job";
            subscription: string;
            attempt: number;
            id: string;
            publisher: string;
            epoch: number;
            sequence: number;
            published_at_ms: number;
            seen_at_ms: number;
            topic: string;
            payload?: string;
            payload_base64?: string;
        };
        SessionItem: components["schemas"]["SessionNotice"] | components["schemas"]["StreamItem"] | components["schemas"]["PositionItem"] | components["schemas"]["BatchItem"] | components["schemas"]["InstancesItem"] | components["schemas"]["FailingItem"] | components["schemas"]["ExistenceItem"] | components["schemas"]["KeysItem"] | components["schemas"]["StaleItem"] | components["schemas"]["JobItem"];
        SubscriptionStart: {
            cursor: string;
            names_all_streams?: boolean;
        };
        ProgressBody: {
            positions: {
                [key: string]: string;
            };
        };
        LookupBody: {
            name: string;
            tags?: string[];
            with_failing?: boolean;
            only_existence?: boolean;
        };
        FollowBody: {
            prefix: string;
        };
        RegistrationBody: {
            id?: string;
            name?: string;
            address?: string;
            port?: number;
            tags?: string[];
            metadata?: {
                [key: string]: string;
            };
            weight?: number;
            needs?: number;
            policy?: string;
            external?: boolean;
            checks?: components["schemas"]["ServiceCheck"][];
            status?: "passing" | "warning" | "critical";
            output?: string;
        };
        HandlerBody: {
            name: string;
        };
        WillBody: {
            topic: string;
            payload?: string;
        };
        WorkerBody: {
            topic: string;
            group: string;
            slots?: number;
            timeout_ms?: number;
            running?: string[];
        };
        JobAnswers: {
            done?: string[];
            failed?: string[];
            errors?: string[];
        };
        GroupHost: {
            id: string;
            name: string;
            workers: number;
            slots: number;
        };
        Group: {
            name: string;
            topic: string;
            workers: number;
            slots: number;
            hosts: components["schemas"]["GroupHost"][];
            absent_hosts: string[];
            waiting: number;
            running: number;
            parked: number;
            overdue: number;
            oldest_age_ms?: number;
            failing: number;
            failures_max: number;
            bytes: number;
            own_bytes: number;
            bytes_max: number;
            done: number;
            failed: number;
            dropped: number;
            is_established: boolean;
            is_catching_up: boolean;
        };
        GroupList: {
            groups: components["schemas"]["Group"][];
        };
        GroupDeclaration: {
            topic: string;
            from_now?: boolean;
        };
        JobFailure: {
            error: string;
            host: string;
            age_ms: number;
        };
        Job: {
            id: string;
            state: "parked" | "running" | "waiting";
            attempts: number;
            host?: string;
            failure?: components["schemas"]["JobFailure"];
            age_ms?: number;
            topic?: string;
            payload_bytes?: number;
            payload?: string;
            payload_base64?: string;
        };
        JobList: {
            jobs: components["schemas"]["Job"][];
            matching: number;
            lacking: number;
            is_catching_up: boolean;
        };
        JobSelection: {
            ids?: string[];
            all_parked?: boolean;
            count_max?: number;
        };
        ChangedJobs: {
            count: number;
        };
        SqlBody: {
            sql: string;
            parameters?: (string | number | boolean | null)[];
        };
        Table: {
            columns: string[];
            rows: components["schemas"]["SqlValue"][][];
            is_truncated: boolean;
            cut?: string;
            age_ms: number;
            oldest_ms?: number;
        };
        AggregateDefinition: {
            sql?: string;
            function?: "count" | "sum" | "mean" | "min" | "max" | "p50" | "p90" | "p99" | "top";
            key?: string;
            group_by?: string;
            statuses?: ("alive" | "suspect" | "dead" | "left")[];
            labels?: components["schemas"]["Labels"];
            top?: number;
        };
        Aggregate: {
            name: string;
            definition: components["schemas"]["AggregateDefinition"];
            state: "waiting" | "ready" | "failed";
            error?: string;
            revision: number;
            contributors?: number;
            lacking?: number;
            columns: string[];
            rows: components["schemas"]["SqlValue"][][];
            is_truncated: boolean;
            cut?: string;
            age_ms: number;
            oldest_ms?: number;
        };
        AggregateList: {
            aggregates: components["schemas"]["Aggregate"][];
        };
        AggregateItem: components["schemas"]["Aggregate"] | components["schemas"]["EndedItem"];
        QueryBody: {
            name: string;
            payload?: string;
            payload_base64?: string;
            filter?: string[];
            timeout_ms?: number;
        };
        QueryWithout: {
            id: string;
            name: string;
            reason: "silent" | "gone" | "abandoned" | "busy" | "too_large" | "unreadable" | "filtered" | "not_served";
        };
        QueryAnswer: {
            member: components["schemas"]["MemberName"];
            payload?: string;
            payload_base64?: string;
            after_us: number;
            round_trip_us?: number;
        };
        QueryResult: {
            complete: boolean;
            answered: components["schemas"]["MemberName"][];
            missing: components["schemas"]["QueryWithout"][];
            not_expected: components["schemas"]["QueryWithout"][];
            took_us: number;
            answers: components["schemas"]["QueryAnswer"][];
        };
        QueryEnd: {
            complete: boolean;
            answered: components["schemas"]["MemberName"][];
            missing: components["schemas"]["QueryWithout"][];
            not_expected: components["schemas"]["QueryWithout"][];
            took_us: number;
        };
        QueryItem: components["schemas"]["QueryAnswer"] | components["schemas"]["QueryEnd"] | components["schemas"]["EndedItem"];
        QueryServing: {
            name: string;
        };
        ServedItem: components["schemas"]["QueryServing"] | components["schemas"]["QueryCall"] | components["schemas"]["EndedItem"];
        QueryAnswerBody: {
            payload?: string;
            payload_base64?: string;
        };
        Estimate: {
            of: "count" | "mean" | "sum" | "max" | "min";
            key?: string;
            method: "push-pull" | "push-sum" | "extrema";
            value?: number;
            expected_error: number;
            rounds: number;
            contributors?: number;
            took_us: number;
        };
        Keys: {
            epoch: number;
            stage: "none" | "install" | "use" | "remove";
            is_complete: boolean;
            sealing: number;
            held: number[];
            is_driving: boolean;
            overruled: number[];
            members: {
                id: string;
                name: string;
                status: "alive" | "suspect" | "dead" | "left" | "unknown";
                status_age_ms: number;
                step: "done" | "behind" | "silent" | "waived";
                holds: number[];
                uses?: number;
            }[];
        };
        RotateKeys: {
            key?: string;
            without?: string[];
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        Wipe: {
            part: string;
            epoch: number;
            before_ms: number;
        };
        Wipes: {
            wipes: components["schemas"]["Wipe"][];
        };
        WipeOrder: {
            part: string;
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        Decision: {
            kind: "rotation" | "settings" | "wipe" | "summary";
            name: string;
            epoch: number;
            signer: string;
            needs_adoption: boolean;
        };
        Decisions: {
            decisions: components["schemas"]["Decision"][];
        };
        Adoption: {
            kind: "rotation" | "settings" | "wipe" | "summary";
            name?: string;
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        Admission: {
            mode: "off" | "report" | "enforce";
            epoch: number;
            now_ms: number;
            self: string;
            refusal?: string;
            cure?: string;
            roles: {
                name: string;
                services: string[];
                keys: string[];
            }[];
            hosts: {
                id: string;
                name: string;
                public_key: string;
                status: "alive" | "suspect" | "dead" | "left" | "away" | "knocking" | "evicted";
                role?: string;
                invitation?: string;
                problem?: string;
                since_ms?: number;
                is_gone?: boolean;
            }[];
            invitations: {
                id: string;
                role: string;
                names: string;
                expires_ms: number;
                is_open: boolean;
                uses_left: number;
                hosts: number;
                gone: number;
                sponsors: {
                    id: string;
                    name: string;
                    is_alive: boolean;
                }[];
            }[];
        };
        AdmissionOrder: {
            action: "off" | "report" | "enforce" | "admit" | "evict" | "role" | "withdraw" | "adopt";
            targets?: string[];
            role?: string;
            services?: string[];
            keys?: string[];
            force?: boolean;
            name?: string;
            dry_run?: boolean;
            operator: string;
        };
        DraftedRulings: {
            rulings: string[];
            warnings: string[];
            evicted: {
                id: string;
                services: string[];
                name: string;
            }[];
            withdrawal: {
                invitations: string[];
                kept: string[];
                dropped: number;
            };
        };
        SignedRulings: {
            rulings: string[];
        };
        EvictionHolders: {
            count: number;
            pending: string[];
            stopped: string[];
            unreached: string[];
        };
        TicketBody: {
            ticket: string;
        };
        Config: {
            epoch: number;
            stage: "none" | "canary" | "everywhere" | "returned" | "unread";
            running: number;
            canary_permille: number;
            health_interval_ms: number;
            is_overruled: boolean;
            settings: {
                name: string;
                before: string;
                value: string;
            }[];
            members: {
                id: string;
                name: string;
                status: string;
                status_age_ms: number;
                is_canary: boolean;
                health: "steady" | "well" | "unwell" | "refused" | "silent";
                reason: "none" | "slow" | "suspects" | "deaths" | "suspected" | "lost-events" | "restarted" | "unknown" | "vanished" | "stuck" | "traffic";
                running?: number;
                intervals: number;
            }[];
            common?: components["schemas"]["Labels"];
        };
        ConfigOrder: {
            settings: {
                [key: string]: string;
            };
            canary_permille?: number;
            health_interval_ms?: number;
            is_traffic_allowed?: boolean;
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        Summary: {
            is_on: boolean;
            levels: {
                label: string;
                zone: string;
                is_spoken_for: boolean;
                rows: {
                    name: string;
                    member_name?: string;
                    members: number;
                    age_ms: number;
                    is_own: boolean;
                    representatives: string[];
                    attributes: {
                        [key: string]: string;
                    };
                }[];
            }[];
            statements: {
                name: string;
                sql: string;
                epoch: number;
                expires_at?: number;
                state: "running" | "failed" | "expired" | "waiting";
                error?: string;
            }[];
            values: {
                [key: string]: string;
            };
        };
        SummaryOrder: {
            sql: string;
            expires_in_ms?: number;
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        SummaryRemoval: {
            operator?: string;
            draft?: string;
            signatures?: string[];
        };
        LoginWish: {
            scopes?: ("read" | "publish" | "admin")[];
        };
        LoginOffer: {
            code: string;
            path: string;
            expires_in_s: number;
        };
        LoginCode: {
            code: string;
        };
        Login: {
            token: string;
            scopes: string[];
            overlays: string[];
            expires_in_s: number;
        };
        Token: {
            id: string;
            name: string;
            scopes: string[];
            overlays: string[];
            services?: string[];
            keys?: string[];
            topics?: string[];
            record_keys?: string[];
            created_at_ms: number;
        };
        TokenList: {
            tokens: components["schemas"]["Token"][];
        };
        TokenSpec: {
            scopes: ("read" | "publish" | "admin")[];
            overlays?: string[];
            services?: string[];
            keys?: string[];
            topics?: string[];
            name?: string;
        };
        NewToken: {
            id: string;
            name: string;
            scopes: string[];
            overlays: string[];
            services?: string[];
            keys?: string[];
            topics?: string[];
            record_keys?: string[];
            created_at_ms: number;
            token: string;
        };
        LabSetting: {
            name: string;
            title: string;
            type: "integer" | "number" | "boolean" | "choice";
            unit: string;
            about: string;
            default: unknown;
            min?: number;
            max?: number;
            choices?: {
                value: string;
                title: string;
            }[];
        };
        LabExperiment: {
            name: string;
            title: string;
            about: string;
            actions: string[];
            settings: components["schemas"]["LabSetting"][];
        };
        LabCatalogue: {
            experiments: components["schemas"]["LabExperiment"][];
            drawn_max: number;
            runs_max: number;
        };
        LabReply: {
            type: "started" | "frame" | "acted" | "paused" | "playing" | "ended" | "error" | "heartbeat" | "closed";
        };
        LabRequest: {
            type: "start" | "play" | "pause" | "step" | "act" | "seek";
            link?: string;
            speed?: number;
            at_ms?: number;
            do?: string;
            member?: number;
            members?: number[];
            from?: number;
            to?: number;
            for_ms?: number;
            count?: number;
            dry_run?: boolean;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type Labels = components['schemas']['Labels'];
export type SqlValue = components['schemas']['SqlValue'];
export type Problem = components['schemas']['Problem'];
export type Health = components['schemas']['Health'];
export type Readiness = components['schemas']['Readiness'];
export type Condition = components['schemas']['Condition'];
export type Info = components['schemas']['Info'];
export type ReloadProblem = components['schemas']['ReloadProblem'];
export type Reload = components['schemas']['Reload'];
export type ReportedCondition = components['schemas']['ReportedCondition'];
export type ConditionReport = components['schemas']['ConditionReport'];
export type Metrics = components['schemas']['Metrics'];
export type OpenApiDocument = components['schemas']['OpenApiDocument'];
export type SeedReport = components['schemas']['SeedReport'];
export type Pressure = components['schemas']['Pressure'];
export type OverlaySetting = components['schemas']['OverlaySetting'];
export type Overlay = components['schemas']['Overlay'];
export type OverlayList = components['schemas']['OverlayList'];
export type OverlaySpec = components['schemas']['OverlaySpec'];
export type OverlayChange = components['schemas']['OverlayChange'];
export type SeedList = components['schemas']['SeedList'];
export type InviteSeeds = components['schemas']['InviteSeeds'];
export type Invitation = components['schemas']['Invitation'];
export type InvitationToken = components['schemas']['InvitationToken'];
export type Owners = components['schemas']['Owners'];
export type Member = components['schemas']['Member'];
export type MemberList = components['schemas']['MemberList'];
export type MemberEnd = components['schemas']['MemberEnd'];
export type RoundTrip = components['schemas']['RoundTrip'];
export type ReachabilityRow = components['schemas']['ReachabilityRow'];
export type ReachabilityTrouble = components['schemas']['ReachabilityTrouble'];
export type Reachability = components['schemas']['Reachability'];
export type Topology = components['schemas']['Topology'];
export type KeyValue = components['schemas']['KeyValue'];
export type MemberRecord = components['schemas']['MemberRecord'];
export type RecordValue = components['schemas']['RecordValue'];
export type EventBody = components['schemas']['EventBody'];
export type PublishReceipt = components['schemas']['PublishReceipt'];
export type EventRun = components['schemas']['EventRun'];
export type BatchReceipt = components['schemas']['BatchReceipt'];
export type EventItem = components['schemas']['EventItem'];
export type GapItem = components['schemas']['GapItem'];
export type MemberItem = components['schemas']['MemberItem'];
export type MembersItem = components['schemas']['MembersItem'];
export type ViewItem = components['schemas']['ViewItem'];
export type RecordChange = components['schemas']['RecordChange'];
export type RecordItem = components['schemas']['RecordItem'];
export type StateEntry = components['schemas']['StateEntry'];
export type StateItem = components['schemas']['StateItem'];
export type StateReloadItem = components['schemas']['StateReloadItem'];
export type ServiceInstance = components['schemas']['ServiceInstance'];
export type ServiceItem = components['schemas']['ServiceItem'];
export type MissedItem = components['schemas']['MissedItem'];
export type EndedItem = components['schemas']['EndedItem'];
export type StreamItem = components['schemas']['StreamItem'];
export type EventPage = components['schemas']['EventPage'];
export type SocketRequest = components['schemas']['SocketRequest'];
export type SocketReply = components['schemas']['SocketReply'];
export type TraceNode = components['schemas']['TraceNode'];
export type MemberName = components['schemas']['MemberName'];
export type Trace = components['schemas']['Trace'];
export type Client = components['schemas']['Client'];
export type Clients = components['schemas']['Clients'];
export type StatePage = components['schemas']['StatePage'];
export type StateLoadEntry = components['schemas']['StateLoadEntry'];
export type StateLoad = components['schemas']['StateLoad'];
export type KeyVersion = components['schemas']['KeyVersion'];
export type KeyHistory = components['schemas']['KeyHistory'];
export type StateChange = components['schemas']['StateChange'];
export type ServiceSummary = components['schemas']['ServiceSummary'];
export type ServiceList = components['schemas']['ServiceList'];
export type Service = components['schemas']['Service'];
export type ScrapeTarget = components['schemas']['ScrapeTarget'];
export type ScrapeTargets = components['schemas']['ScrapeTargets'];
export type ServiceCheck = components['schemas']['ServiceCheck'];
export type ServiceSpec = components['schemas']['ServiceSpec'];
export type ServiceCheckView = components['schemas']['ServiceCheckView'];
export type ServiceDefinition = components['schemas']['ServiceDefinition'];
export type CheckChange = components['schemas']['CheckChange'];
export type CheckState = components['schemas']['CheckState'];
export type LocalService = components['schemas']['LocalService'];
export type ServiceImport = components['schemas']['ServiceImport'];
export type EndBody = components['schemas']['EndBody'];
export type ServiceReport = components['schemas']['ServiceReport'];
export type MaintenanceBody = components['schemas']['MaintenanceBody'];
export type LocalServiceList = components['schemas']['LocalServiceList'];
export type ServiceReader = components['schemas']['ServiceReader'];
export type ServiceReaders = components['schemas']['ServiceReaders'];
export type ConfirmBody = components['schemas']['ConfirmBody'];
export type AppliedBody = components['schemas']['AppliedBody'];
export type ProblemDetail = components['schemas']['ProblemDetail'];
export type Consequence = components['schemas']['Consequence'];
export type Alert = components['schemas']['Alert'];
export type OverlayProblem = components['schemas']['OverlayProblem'];
export type CriticalAlert = components['schemas']['CriticalAlert'];
export type Drain = components['schemas']['Drain'];
export type Failover = components['schemas']['Failover'];
export type ServiceState = components['schemas']['ServiceState'];
export type OverlayStatus = components['schemas']['OverlayStatus'];
export type InstanceState = components['schemas']['InstanceState'];
export type ServiceStatus = components['schemas']['ServiceStatus'];
export type DismissalBody = components['schemas']['DismissalBody'];
export type Dismissed = components['schemas']['Dismissed'];
export type RetirementBody = components['schemas']['RetirementBody'];
export type Retired = components['schemas']['Retired'];
export type HistoryEntry = components['schemas']['HistoryEntry'];
export type History = components['schemas']['History'];
export type QueryCall = components['schemas']['QueryCall'];
export type SessionNotice = components['schemas']['SessionNotice'];
export type PositionItem = components['schemas']['PositionItem'];
export type BatchItem = components['schemas']['BatchItem'];
export type InstancesItem = components['schemas']['InstancesItem'];
export type FailingItem = components['schemas']['FailingItem'];
export type ExistenceItem = components['schemas']['ExistenceItem'];
export type KeysItem = components['schemas']['KeysItem'];
export type StaleItem = components['schemas']['StaleItem'];
export type JobItem = components['schemas']['JobItem'];
export type SessionItem = components['schemas']['SessionItem'];
export type SubscriptionStart = components['schemas']['SubscriptionStart'];
export type ProgressBody = components['schemas']['ProgressBody'];
export type LookupBody = components['schemas']['LookupBody'];
export type FollowBody = components['schemas']['FollowBody'];
export type RegistrationBody = components['schemas']['RegistrationBody'];
export type HandlerBody = components['schemas']['HandlerBody'];
export type WillBody = components['schemas']['WillBody'];
export type WorkerBody = components['schemas']['WorkerBody'];
export type JobAnswers = components['schemas']['JobAnswers'];
export type GroupHost = components['schemas']['GroupHost'];
export type Group = components['schemas']['Group'];
export type GroupList = components['schemas']['GroupList'];
export type GroupDeclaration = components['schemas']['GroupDeclaration'];
export type JobFailure = components['schemas']['JobFailure'];
export type Job = components['schemas']['Job'];
export type JobList = components['schemas']['JobList'];
export type JobSelection = components['schemas']['JobSelection'];
export type ChangedJobs = components['schemas']['ChangedJobs'];
export type SqlBody = components['schemas']['SqlBody'];
export type Table = components['schemas']['Table'];
export type AggregateDefinition = components['schemas']['AggregateDefinition'];
export type Aggregate = components['schemas']['Aggregate'];
export type AggregateList = components['schemas']['AggregateList'];
export type AggregateItem = components['schemas']['AggregateItem'];
export type QueryBody = components['schemas']['QueryBody'];
export type QueryWithout = components['schemas']['QueryWithout'];
export type QueryAnswer = components['schemas']['QueryAnswer'];
export type QueryResult = components['schemas']['QueryResult'];
export type QueryEnd = components['schemas']['QueryEnd'];
export type QueryItem = components['schemas']['QueryItem'];
export type QueryServing = components['schemas']['QueryServing'];
export type ServedItem = components['schemas']['ServedItem'];
export type QueryAnswerBody = components['schemas']['QueryAnswerBody'];
export type Estimate = components['schemas']['Estimate'];
export type Keys = components['schemas']['Keys'];
export type RotateKeys = components['schemas']['RotateKeys'];
export type Wipe = components['schemas']['Wipe'];
export type Wipes = components['schemas']['Wipes'];
export type WipeOrder = components['schemas']['WipeOrder'];
export type Decision = components['schemas']['Decision'];
export type Decisions = components['schemas']['Decisions'];
export type Adoption = components['schemas']['Adoption'];
export type Admission = components['schemas']['Admission'];
export type AdmissionOrder = components['schemas']['AdmissionOrder'];
export type DraftedRulings = components['schemas']['DraftedRulings'];
export type SignedRulings = components['schemas']['SignedRulings'];
export type EvictionHolders = components['schemas']['EvictionHolders'];
export type TicketBody = components['schemas']['TicketBody'];
export type Config = components['schemas']['Config'];
export type ConfigOrder = components['schemas']['ConfigOrder'];
export type Summary = components['schemas']['Summary'];
export type SummaryOrder = components['schemas']['SummaryOrder'];
export type SummaryRemoval = components['schemas']['SummaryRemoval'];
export type LoginWish = components['schemas']['LoginWish'];
export type LoginOffer = components['schemas']['LoginOffer'];
export type LoginCode = components['schemas']['LoginCode'];
export type Login = components['schemas']['Login'];
export type Token = components['schemas']['Token'];
export type TokenList = components['schemas']['TokenList'];
export type TokenSpec = components['schemas']['TokenSpec'];
export type NewToken = components['schemas']['NewToken'];
export type LabSetting = components['schemas']['LabSetting'];
export type LabExperiment = components['schemas']['LabExperiment'];
export type LabCatalogue = components['schemas']['LabCatalogue'];
export type LabReply = components['schemas']['LabReply'];
export type LabRequest = components['schemas']['LabRequest'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
