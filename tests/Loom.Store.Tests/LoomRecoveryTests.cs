using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>The state of a directory whose member does not run, and a new cluster that begins from it.</summary>
internal sealed class LoomRecoveryTests
{
    private string root = "";
    private string data = "";
    private string made = "";
    private string file = "";

    [SetUp]
    public void CreateRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-recovery-").FullName;
        data = Path.Combine(root, "data");
        made = Path.Combine(root, "new");
        file = Path.Combine(root, "backup");
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    /// <summary>
    /// Copied while the member ran: behind its checkpoint the log holds what was written last, also records that are
    /// stored in pieces, a deleted key and a compaction.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_state_at_the_end_of_the_log_is_recovered_and_the_directory_stays_as_it_is()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 120);
        }

        HashResult hash;
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 90, 210);
            await store.DeleteAsync(KeyRange.Single(BitConverter.GetBytes(7)));
            await store.Maintenance.CompactAsync(new Revision(100));
            hash = await store.Maintenance.ComputeHashAsync();
            MemberFiles.Copy(data, data + "-copy");
        }

        data += "-copy";
        List<string> before = MemberFiles.Describe(data);
        LoomSurvivor survivor = LoomRecovery.Examine(data);
        Assert.That(survivor.Problem, Is.Null);
        Assert.That((survivor.Revision, survivor.Name), Is.EqualTo((hash.Revision.Number, "default")));

        LoomRestoreReport report = await RecoverAsync(data, file, At(made), revisionBump: 0);
        Assert.That(MemberFiles.Describe(data), Is.EqualTo(before), "a byte, a name or a time has changed");
        Assert.That(report.Epoch, Is.EqualTo(1));
        await using LoomStore recovered = await OpenAsync(made);
        Assert.That(await recovered.Maintenance.ComputeHashAsync(), Is.EqualTo(hash));
        Assert.That(recovered.Status.Epoch, Is.EqualTo(1));
    }

    /// <summary>At each place a call may have been killed: before it wrote anything, with a part of either, or done.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task It_can_be_called_again_after_it_was_interrupted_anywhere()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 50);
        }

        await File.WriteAllTextAsync(file + ".part", "half a backup");
        string hash = (await RecoverAsync(data, file, At(made))).Backup.Hash;
        Assert.That(
            (await RecoverAsync(data, file, At(made))).Backup.Hash,
            Is.EqualTo(hash),
            "other members may have been restored from this backup"
        );

        LoomOptions options = At(made);
        Directory.Delete(made, recursive: true);
        using CancellationTokenSource stop = new();
        await stop.CancelAsync();
        Assert.That(
            async () => await RecoverAsync(data, file, options, cancellationToken: stop.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );
        _ = await RecoverAsync(data, file, options);
        await using (LoomStore recovered = await OpenAsync(made))
        {
            Assert.That(recovered.Status.KeyCount, Is.EqualTo(50));
        }

        LoomException refused = (await Assert.ThrowsAsync<LoomException>(() => RecoverAsync(data, file, options)))!;
        Assert.That(refused.Code, Is.EqualTo(LoomErrorCode.TargetExists), "a member has run there");
    }

    [Test]
    public async Task A_backup_of_another_state_is_not_overwritten()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 5);
            await using Stream archive = await store.Maintenance.OpenBackupAsync();
            await LoomBackup.SaveAsync(archive, file);
            await FillAsync(store, 5, 10);
        }

        byte[] before = await File.ReadAllBytesAsync(file);
        LoomException refused = (await Assert.ThrowsAsync<LoomException>(() => RecoverAsync(data, file, At(made))))!;
        Assert.That((refused.Code, Directory.Exists(made)), Is.EqualTo((LoomErrorCode.TargetExists, false)));
        Assert.That(await File.ReadAllBytesAsync(file), Is.EqualTo(before));
    }

    [Test]
    public async Task A_directory_in_use_is_refused()
    {
        await using LoomStore store = await OpenAsync(data);
        LoomException refusal = Assert.Throws<LoomException>(() => LoomRecovery.Examine(data))!;
        Assert.That(refusal.InnerException as RaftException, Has.Property(nameof(RaftException.IsDirectoryInUse)).True);
        Assert.That(
            (await Assert.ThrowsAsync<LoomException>(() => RecoverAsync(data, file, At(made))))!.InnerException
                as RaftException,
            Has.Property(nameof(RaftException.IsDirectoryInUse)).True
        );
    }

    /// <summary>A power cut tears what was not flushed. That is no damage, and nothing of it was acknowledged.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task What_a_power_cut_left_behind_the_flushed_end_of_the_log_does_not_count()
    {
        long revision;
        await using (LoomStore store = await OpenAsync(data))
        {
            revision = (await FillAsync(store, 0, 20)).Number;
        }

        string log = LastSegment(data);
        await using (FileStream stream = File.Open(log, FileMode.Append))
        {
            stream.Write(Enumerable.Repeat((byte)0xA5, 777).ToArray());
        }

        LoomSurvivor survivor = LoomRecovery.Examine(data);
        Assert.That((survivor.Problem, survivor.Revision), Is.EqualTo(((string?)null, revision)));
    }

    /// <summary>The state of the checkpoint is whole: it is offered, and never chosen in silence.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Of_a_log_without_its_end_the_checkpoint_is_left_and_must_be_accepted()
    {
        long revision;
        await using (LoomStore store = await OpenAsync(data))
        {
            revision = (await FillAsync(store, 0, 20)).Number;
        }

        File.Delete(Path.Combine(data, "raft", "synced"));

        LoomSurvivor survivor = LoomRecovery.Examine(data);
        Assert.That(survivor.Problem, Does.Contain("is damaged at offset"));
        Assert.That(survivor.Revision, Is.EqualTo(revision), "the checkpoint of a clean close");
        Assert.That(LoomRecoveryPlan.Of([survivor]).Best, Is.Null);
        Assert.That(LoomRecoveryPlan.Of([survivor], acceptRisk: "a test").Best, Is.EqualTo(survivor));
        _ = await RecoverAsync(data, file, At(made));
        await using LoomStore recovered = await OpenAsync(made);
        Assert.That(recovered.Status.KeyCount, Is.EqualTo(20));
    }

    /// <summary>
    /// So a member stands that was copying its state when it was stopped. It has acknowledged entries that cannot be
    /// applied here, and is no witness that nothing else was acknowledged.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_log_that_does_not_go_on_from_its_state_is_a_problem()
    {
        string records = Path.Combine(data, "records");
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 20);
        }

        MemberFiles.Copy(records, records + "-old");
        LoomOptions options = At(data);
        (options.SnapshotCount, options.SnapshotCatchUpEntries) = (5, 0);
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            // The third checkpoint comes after the log was cut below the first one.
            SortedSet<long> checkpoints = [];
            while (checkpoints.Count < 4)
            {
                await FillAsync(store, 0, 5);
                checkpoints.Add(store.Status.Raft.CheckpointIndex);
            }
        }

        Directory.Delete(records, recursive: true);
        Directory.Move(records + "-old", records);
        LoomSurvivor survivor = LoomRecovery.Examine(data);
        Assert.That(survivor.Problem, Does.Contain("its state ends at entry"));
        Assert.That(LoomRecoveryPlan.Of([survivor]).Obstacle, Is.EqualTo(LoomRecoveryObstacle.NoDirectory));
    }

    [Test]
    public void The_later_term_wins_over_the_longer_log_and_over_the_newer_file()
    {
        LoomSurvivor older = Of("a") with { LastTerm = 5, LastIndex = 90, Written = DateTimeOffset.UnixEpoch };
        LoomSurvivor newer = Of("b") with
        {
            LastTerm = 4,
            LastIndex = 120,
            Written = DateTimeOffset.UnixEpoch.AddYears(9),
        };
        Assert.That(LoomRecoveryPlan.Of([newer, older]).Best, Is.EqualTo(older));
        Assert.That(LoomRecoveryPlan.Of([older, newer with { LastTerm = 5 }]).Best!.Name, Is.EqualTo("b"));
    }

    [Test]
    public void A_damaged_directory_never_wins_in_silence()
    {
        LoomSurvivor damaged = Of("a") with { LastIndex = 200, Problem = "forgotten" };
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([damaged, Of("b")]);
        Assert.That((plan.Best!.Name, plan.PassedOver.Single().Name), Is.EqualTo(("b", "a")));
        Assert.That(LoomRecoveryPlan.Of([damaged, Of("b")], acceptRisk: "a test").Best, Is.EqualTo(damaged));
        Assert.That(LoomRecoveryPlan.Of([damaged]), Has.Property("Best").Null.And.Property("PassedOver").Not.Empty);
    }

    [Test]
    public void What_may_be_lost_is_what_the_missing_voters_could_acknowledge_alone()
    {
        LoomRecoveryPlan one = LoomRecoveryPlan.Of([Of("a")]);
        Assert.That((one.MayLose, one.HasQuorum, one.CommittedRevision), Is.EqualTo((true, false, 95L)));
        Assert.That(one.Missing, Is.EqualTo((string[])["b", "c", "d"]));

        // Two of four are no quorum, and every quorum had one of them.
        LoomRecoveryPlan two = LoomRecoveryPlan.Of([Of("a"), Of("b")]);
        Assert.That((two.MayLose, two.HasQuorum), Is.EqualTo((false, false)));
        LoomRecoveryPlan three = LoomRecoveryPlan.Of([Of("a"), Of("b"), Of("c")]);
        Assert.That((three.MayLose, three.HasQuorum), Is.EqualTo((false, true)));
    }

    /// <summary>The directory of a was started three times, by the processes 11, 12 and 13. Member b has met one start.</summary>
    [TestCase(3, 13UL, false)]
    [TestCase(2, 12UL, false)]
    [TestCase(4, 14UL, true)]
    [TestCase(3, 99UL, true)]
    [TestCase(2, 99UL, true)]
    public void A_directory_that_lacks_a_start_of_its_member_is_no_witness(int number, ulong process, bool isOld)
    {
        LoomSurvivor a = Started("a");
        LoomSurvivor b = Started("b", a.Starts!.Last with { Number = number, Process = process });
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([a, b], lost: ["c", "d"]);
        Assert.That((plan.MayLose, plan.Open.Contains("a")), Is.EqualTo((isOld, isOld)));
    }

    [Test]
    public void A_copy_is_no_witness_beside_a_damaged_directory_of_its_member_that_holds_more()
    {
        LoomSurvivor damaged = Of("a") with { LastIndex = 200, Problem = "damaged" };
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([Of("a"), damaged, Of("b")], lost: ["c", "d"]);
        Assert.That((plan.MayLose, plan.Obstacle), Is.EqualTo((true, LoomRecoveryObstacle.OpenVoters)));
    }

    [Test]
    public void A_directory_that_came_too_late_for_its_place_is_no_witness()
    {
        RaftStartsReport starts = Started("a").Starts!;
        LoomSurvivor late = Of("a") with { Starts = starts with { Last = starts.Last with { Incarnation = 2 } } };
        Assert.That(LoomRecoveryPlan.Of([late, Of("b")]).MayLose);
    }

    /// <summary>Each of two survivors that is looked at alone is the best: that must show.</summary>
    /// <summary>The standby d got the vote of c after c had heard its last entry. Then a and b were lost.</summary>
    [Test]
    public void A_standby_is_examined_or_named_as_lost_like_a_voter()
    {
        LoomSurvivor stale = Of("c") with { Configuration = Among("abcd", "abc") };
        LoomSurvivor newest = Of("d") with { Configuration = Among("abcd", "abd"), LastIndex = 193 };
        string[] lost = ["a", "b"];
        Assert.That(LoomRecoveryPlan.Of([stale], lost).Open, Is.EqualTo(new[] { "d" }));
        Assert.That(LoomRecoveryPlan.Of([newest], lost).Open, Is.EqualTo(new[] { "c" }));

        LoomRecoveryPlan both = LoomRecoveryPlan.Of([stale, newest], lost);
        Assert.That((both.Obstacle, both.Best!.Name), Is.EqualTo((LoomRecoveryObstacle.None, "d")));
        Assert.That(LoomRecoveryPlan.Of([stale], [.. lost, "d"]).Obstacle, Is.EqualTo(LoomRecoveryObstacle.None));
    }

    [Test]
    public void Voters_that_no_directory_speaks_for_are_named()
    {
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([Of("b"), Of("c") with { Problem = "damaged" }]);
        Assert.That(plan.NotExamined, Is.EqualTo((string[])["a", "d"]));
        Assert.That(plan.Missing, Is.EqualTo((string[])["a", "c", "d"]));
    }

    /// <summary>
    /// The directories end in the joint configuration of {a, b, c, d} and {d, e, f}. The others may have left it, or never
    /// have heard of it: then a majority of one half has acknowledged writes.
    /// </summary>
    [TestCase("abcd", true, TestName = "e and f have left the joint configuration")]
    [TestCase("def", true, TestName = "a, b and c never heard of it")]
    [TestCase("abde", false, TestName = "both halves have a directory in every majority")]
    public void Each_half_of_a_joint_configuration_may_have_acknowledged_writes_alone(string left, bool mayLose)
    {
        Configuration joint = Among("abcdef", "def") with { OutgoingVoters = [.. "abcd".Select(IdOf)] };
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([
            .. left.Select(one => Of(one.ToString()) with { Configuration = joint }),
        ]);
        Assert.That(plan.MayLose, Is.EqualTo(mayLose));
    }

    /// <summary>It may hold acknowledged writes that no other directory has, so it is not left out in silence.</summary>
    [Test]
    public void A_damaged_directory_stops_the_recovery_until_it_is_accepted_or_named_as_lost()
    {
        LoomSurvivor[] left = [Of("a"), Of("b") with { Problem = "damaged", LastIndex = 50 }];
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of(left, lost: ["c", "d"]);
        Assert.That((plan.Obstacle, plan.Open.Single()), Is.EqualTo((LoomRecoveryObstacle.OpenVoters, "b")));
        Assert.That(LoomRecoveryPlan.Of(left, lost: ["b", "c", "d"]).Obstacle, Is.EqualTo(LoomRecoveryObstacle.None));
        plan = LoomRecoveryPlan.Of(left, lost: ["c", "d"], acceptRisk: "a test");
        Assert.That((plan.Obstacle, plan.Best!.Name), Is.EqualTo((LoomRecoveryObstacle.None, "a")));
    }

    /// <summary>It is accepted, and the directory that comes next tells of the voters.</summary>
    [Test]
    public void A_damaged_log_does_not_hide_the_other_voters()
    {
        LoomSurvivor damaged = Of("a") with
        {
            Problem = "damaged",
            LastIndex = 200,
            KnowsMembers = false,
            Configuration = Among("a", "a"),
        };
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([damaged, Of("b")], lost: ["c"], acceptRisk: "a test");
        Assert.That((plan.Best, plan.Open.Single()), Is.EqualTo((damaged, "d")));
    }

    /// <summary>The rule holds in the library, too, not only in the command.</summary>
    [Test]
    public async Task No_cluster_begins_while_a_voter_is_not_accounted_for()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 5);
        }

        LoomSurvivor one = LoomRecovery.Examine(data);
        LoomSurvivor member = one with { Configuration = Among("abc", "abc", one.Member), Starts = null };
        foreach (
            (LoomRecoveryPlan plan, string why) in ((LoomRecoveryPlan, string)[])
                [
                    (LoomRecoveryPlan.Of([member], lost: ["b"]), "may hold more than"),
                    (LoomRecoveryPlan.Of([one]), "A quorum of the cluster is left"),
                    (LoomRecoveryPlan.Of([one with { Problem = "damaged" }]), "No directory is in order"),
                ]
        )
        {
            LoomException refused = (
                await Assert.ThrowsAsync<LoomException>(() => LoomRecovery.RecoverAsync(plan, file, At(made)))
            )!;
            Assert.That(refused, ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains(why));
            Assert.That(Path.Exists(made) || Path.Exists(file), Is.False);
        }

        _ = await LoomRecovery.RecoverAsync(LoomRecoveryPlan.Of([member], lost: ["b", "c"]), file, At(made));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_directory_that_has_changed_since_it_was_examined_is_refused()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 5);
        }

        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([LoomRecovery.Examine(data)], acceptRisk: "a test");
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 5, 10);
        }

        LoomException refused = (
            await Assert.ThrowsAsync<LoomException>(() => LoomRecovery.RecoverAsync(plan, file, At(made)))
        )!;
        Assert.That(refused, ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains("was examined"));
    }

    [Test]
    public async Task Nothing_is_written_into_the_old_directory()
    {
        await using (LoomStore store = await OpenAsync(data))
        {
            await FillAsync(store, 0, 5);
        }

        string inside = Path.Combine(data, "new");
        foreach ((string backup, string target) in ((string, string)[])[(file, inside), (inside, made)])
        {
            LoomException refused = (
                await Assert.ThrowsAsync<LoomException>(() => RecoverAsync(data, backup, At(target)))
            )!;
            Assert.That(refused, ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains("must stay"));
        }

        Assert.That(Path.Exists(inside), Is.False);
    }

    [Test]
    public void Directories_of_different_clusters_are_refused()
    {
        LoomException refused = Assert.Throws<LoomException>(() =>
            LoomRecoveryPlan.Of([Of("a"), Of("b") with { ClusterId = 8 }])
        )!;
        Assert.That(
            refused,
            ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains("/a is of cluster 7, and /b is of cluster 8")
        );
    }

    /// <summary>Of a cluster of four voters.</summary>
    private static LoomSurvivor Of(string name) =>
        new()
        {
            Path = "/" + name,
            Machine = "m",
            Name = name,
            Member = new MemberId(name[0]),
            ClusterId = 7,
            KnowsMembers = true,
            LastTerm = 3,
            LastIndex = 100,
            Revision = 99,
            CommittedRevision = 95,
            Configuration = Among("abcd", "abcd"),
        };

    private static LoomSurvivor Started(string name, params RaftStart[] met)
    {
        RaftStart last = new()
        {
            Member = IdOf(name[0]),
            Incarnation = 1,
            Number = 3,
            Process = 13,
        };
        return Of(name) with
        {
            Starts = new RaftStartsReport
            {
                Last = last,
                Earlier = [12, 11],
                Met = met,
            },
        };
    }

    private static Configuration Among(string members, string voters, MemberId first = default) =>
        new(
            PlacementGoal.Majority,
            [
                .. members.Select(one => new Member(
                    first.IsNone || one != members[0] ? IdOf(one) : first,
                    1,
                    one.ToString(),
                    one.ToString(),
                    voters.Contains(one, StringComparison.Ordinal) ? MemberRole.Voter : MemberRole.Standby,
                    [],
                    []
                )),
            ],
            []
        );

    private static MemberId IdOf(char name) => new(name);

    /// <summary>The only member of its cluster needs no recovery: the test accepts that.</summary>
    private static async Task<LoomRestoreReport> RecoverAsync(
        string data,
        string file,
        LoomOptions options,
        long revisionBump = LoomBackup.DefaultRevisionBump,
        CancellationToken cancellationToken = default
    ) =>
        await LoomRecovery.RecoverAsync(
            LoomRecoveryPlan.Of([LoomRecovery.Examine(data, null, CancellationToken.None)], acceptRisk: "a test"),
            file,
            options,
            revisionBump,
            cancellationToken: cancellationToken
        );

    private static LoomOptions At(string directory) => new() { DataDirectory = directory, MaxRequestBytes = 4 << 20 };

    private static Task<LoomStore> OpenAsync(string directory) => LoomStore.OpenAsync(At(directory));

    private static async Task<Revision> FillAsync(LoomStore store, int from, int to)
    {
        Revision last = default;
        for (int i = from; i < to; i++)
        {
            // One in a hundred is stored in pieces.
            last = await store.PutAsync(BitConverter.GetBytes(i), new byte[i % 100 == 99 ? 3_000_000 : 100]);
        }

        return last;
    }

    private static string LastSegment(string directory) =>
        Directory.GetFiles(Path.Combine(directory, "raft"), "*.log").Order(StringComparer.Ordinal).Last();
}
