using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.Replica;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Access;

/// <summary>
/// One identity before the store: finds out who calls, signs what is proposed, and checks what is read. The rules are
/// <see cref="Authorization"/>'s; here is only when they are asked.
/// A write is checked when it is applied. It is also checked before, and once more after all that was committed is
/// applied here, so that what is forbidden costs the log nothing and what was just permitted works.
/// </summary>
internal sealed class CallerAccess
{
    /// <summary>
    /// Users and roles may change while a call is under way, and then it is checked again; so often, then the caller is
    /// told.
    /// </summary>
    private const int MaxTries = 8;

    // Null: the embedding process itself, which has every right.
    private readonly LoomIdentity? identity;

    // The token that was shown, once it was found to be good. So a call that waits for hours (a watch, a lock, an
    // election) goes on when its token's time is over; what ends the token in the state ends the call as well (A3).
    private KnownToken? known;

    /// <summary>The embedding process itself.</summary>
    public CallerAccess(StoreReplica replica)
        : this(replica, new PasswordHashes(replica.Options.PasswordCost), null) { }

    private CallerAccess(StoreReplica replica, PasswordHashes passwords, LoomIdentity? identity)
    {
        Replica = replica;
        Passwords = passwords;
        this.identity = identity;
    }

    /// <summary>The place of this caller's one write in the session of a client. Null: the member numbers the writes.</summary>
    private ClientWrite? Write { get; init; }

    /// <summary>What is called.</summary>
    public StoreReplica Replica { get; }

    /// <summary>Passwords take turns, those of all callers together.</summary>
    public PasswordHashes Passwords { get; }

    /// <summary>The caller is the embedding process, which is not checked.</summary>
    public bool Trusts => identity is null;

    /// <summary>
    /// The embedding process knows by its own means who calls, such as by a certificate: that user needs no password.
    /// </summary>
    public bool IsVouchedFor => CertifiedUser is not null;

    /// <summary>The user of <see cref="IsVouchedFor"/>.</summary>
    public string? CertifiedUser => identity?.User;

    /// <summary>
    /// Users and roles as this member has published them, also while it serves no read. A write that it passes on is
    /// checked in apply. These users and roles also decide which callers may see the member's status.
    /// A member that has no state yet knows no users. So it tells its status to every caller, and its reads give the
    /// reason (S4).
    /// </summary>
    public PublishedAuth Auth => Replica.Machine.Current.Auth;

    /// <summary>The access of another identity to the same replica.</summary>
    public CallerAccess As(LoomIdentity caller) => new(Replica, Passwords, caller);

    /// <summary>The access of the same identity, for one write in the session of a client.</summary>
    public CallerAccess For(ClientWrite write) => new(Replica, Passwords, identity) { Write = write };

    /// <summary>
    /// Only the embedding process can dispose of the store, so only its calls are mistakes afterwards. Any other caller
    /// is told that the member has stopped, and may go to another one.
    /// </summary>
    public void ThrowIfDisposed()
    {
        if (Replica.IsClosed && Trusts)
        {
            throw NodeErrors.Disposed();
        }
    }

    /// <summary>Throws if the store is disposed of, or is closing.</summary>
    public void ThrowIfClosed()
    {
        ThrowIfDisposed();
        Replica.ThrowIfClosed();
    }

    public ValueTask<ProposalResult> ProposeAsync(Command command, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();

        // No more work than reading the request took. What costs more comes when the caller is known.
        Replica.Check(command);
        if (identity is not null && (identity != LoomIdentity.Anonymous || Auth.State.IsEnabled))
        {
            return ProposeAuthorizedAsync(command, cancellationToken);
        }

        // The way of most calls where no caller is asked for. Authentication may have been enabled by now: that is seen
        // in apply.
        RequireKeys(command);
        return Replica.ProposeAsync(
            identity is null ? command : command with { Caller = Caller.Anonymous },
            Write,
            cancellationToken
        );
    }

    /// <summary>Proposes a command of the cluster's own: no caller's permissions are checked.</summary>
    public ValueTask<ProposalResult> ProposeTrustedAsync(Command command, CancellationToken cancellationToken)
    {
        Replica.Check(command);
        return Replica.ProposeAsync(command, cancellationToken);
    }

    /// <summary>
    /// Waits until all that was committed before is applied here. The caller is not checked. It is for rare calls, so it
    /// takes no read lease.
    /// </summary>
    public ValueTask BarrierAsync(CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        return Replica.ConfirmAsync(cancellationToken);
    }

    /// <summary>
    /// Proposes a command as the caller's. Proposes it again when it was checked by users and roles which are others by
    /// now: nothing of it was applied then.
    /// </summary>
    private async ValueTask<ProposalResult> ProposeAuthorizedAsync(Command command, CancellationToken cancellationToken)
    {
        if (identity!.TokenIndex > 0 && !Replica.HasCaughtUp)
        {
            // After a restart the end of the token may stand in entries that are still to be applied.
            await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        }

        for (int tries = 1; ; tries++)
        {
            Caller caller = await IdentifyAsync(cancellationToken).ConfigureAwait(false);
            if (caller.IsAnonymous && Auth.State.IsEnabled)
            {
                // It may have been disabled where the caller comes from.
                await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
                RequireUser();
            }

            try
            {
                return await ProposeAsync(command with { Caller = caller }, caller, cancellationToken)
                    .ConfigureAwait(false);
            }
            // The session keeps a refusal of apply. So a client repeats the write itself, under its next number (P6).
            catch (LoomException exception)
                when (tries < MaxTries && Write?.Settled is null && IsAuthorizedAgain(exception, caller)) { }
        }
    }

    /// <summary>
    /// Waits as the consistency asks, and until this replica knows the caller's token, if it was given at all.
    /// </summary>
    public ValueTask WaitAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        WaitAsync(consistency, default, cancellationToken);

    /// <inheritdoc cref="WaitAsync(ReadConsistency, CancellationToken)"/>
    public ValueTask WaitAsync(ReadConsistency consistency, ReadScope scope, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        return identity is not { Token: not null } and not { Statement: not null }
            ? Replica.WaitAsync(consistency, scope, cancellationToken)
            : WaitForTokenAsync(consistency, scope, cancellationToken);
    }

    private async ValueTask WaitForTokenAsync(
        ReadConsistency consistency,
        ReadScope scope,
        CancellationToken cancellationToken
    )
    {
        await Replica.WaitAsync(consistency, scope, cancellationToken).ConfigureAwait(false);
        _ = await IdentifyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Refuses a caller of whom nothing is known.</summary>
    public void RequireUser() => Require(Auth.State, static (_, _) => 0);

    /// <summary>
    /// Refuses every caller but root, by what this replica has applied. A member that has no state yet does not know
    /// who root is, and refuses too.
    /// </summary>
    public async ValueTask RequireRootAsync(CancellationToken cancellationToken)
    {
        await WaitAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false);
        RequireRoot();
    }

    /// <inheritdoc cref="RequireRootAsync"/>
    public void RequireRoot()
    {
        RequireState();
        Require(Auth.State, static (_, user) => user.IsRoot ? 0 : LoomErrorCode.PermissionDenied);
    }

    /// <summary>A replica without a state knows no users. That must not pass for a cluster that has none.</summary>
    public void RequireState()
    {
        if (identity is not null && Replica.Machine.IsAwaited)
        {
            throw Refusals.ToException(LoomErrorCode.NotInitialized);
        }
    }

    /// <summary>Refuses who may not read a range, by these users and roles.</summary>
    public void RequireRead(AuthState auth, KeyRange range)
    {
        if (identity is not null && auth.IsEnabled)
        {
            RequireAuthorized(auth, range);
        }
    }

    private void RequireAuthorized(AuthState auth, KeyRange range) =>
        Require(
            auth,
            (state, user) => Authorization.CheckRead(state, user, range),
            (_, _) => new Denial("read", range)
        );

    /// <summary>Refuses who may not run a read-only transaction.</summary>
    public void RequireRead(AuthState auth, Transaction transaction)
    {
        if (identity is not null && auth.IsEnabled)
        {
            Require(
                auth,
                (state, user) => Authorization.CheckRead(state, user, transaction, NoLeases),
                (state, user) => Authorization.FirstDenial(new TransactionCommand(transaction), user, state, NoLeases)
            );
        }
    }

    /// <summary>Refuses, by these users and roles, whom the rule refuses. Only then <c>denial</c> is asked what was refused.</summary>
    public void Require(
        AuthState auth,
        Func<AuthState, AuthUser, LoomErrorCode> rule,
        Func<AuthState, AuthUser, Denial?>? denial = null
    )
    {
        if (identity is null || !auth.IsEnabled)
        {
            return;
        }

        LoomErrorCode refusal = Identify(auth, out Caller caller);
        if (refusal == 0)
        {
            refusal =
                caller.IsAnonymous ? LoomErrorCode.AuthenticationRequired
                : auth.FindUser(caller.User) is not { } user ? LoomErrorCode.PermissionDenied
                : rule(auth, user);
        }

        if (refusal != 0)
        {
            throw Refuse(refusal, auth, caller, denial);
        }
    }

    /// <summary>The caller's name. Null: the caller need not identify itself, or it is unknown.</summary>
    public string? NameIn(AuthState auth) =>
        identity is null || !auth.IsEnabled || Identify(auth, out Caller caller) != 0 || caller.IsAnonymous
            ? null
            : caller.User;

    /// <summary>
    /// Whether what was read at a revision may be shown (A2). The users and roles were published when it had been read,
    /// and permit it; if they are not newer than its revision, they were in force at it.
    /// Bounded: changes of users, however many, do not hold a read up.
    /// </summary>
    /// <param name="auth">The users and roles.</param>
    /// <param name="read">The revision that was read.</param>
    /// <param name="tries">How many times it was read.</param>
    /// <exception cref="LoomException">AuthRevisionOld: they were newer again and again.</exception>
    public bool MayShow(PublishedAuth auth, Revision read, int tries) =>
        identity is null
        || read.Number >= auth.Since
        || (tries >= MaxTries ? throw Refusals.ToException(LoomErrorCode.AuthRevisionOld) : false);

    // A read-only transaction puts nothing.
    private static readonly LeaseTable NoLeases = new();

    private bool IsAuthorizedAgain(LoomException exception, Caller caller) =>
        exception.Code == LoomErrorCode.AuthRevisionOld
        // It was proposed before this replica knew that authentication is enabled.
        || (
            exception.Code == LoomErrorCode.AuthenticationRequired
            && caller.IsAnonymous
            && identity != LoomIdentity.Anonymous
        );

    private async ValueTask<ProposalResult> ProposeAsync(
        Command command,
        Caller? caller,
        CancellationToken cancellationToken
    )
    {
        // As on etcd, a caller without permission hears of the fault in the request first.
        RequireKeys(command);
        LoomErrorCode refusal = Authorize(command);
        if (refusal is not (0 or LoomErrorCode.AuthRevisionOld))
        {
            // It may have been permitted where the caller comes from: asked through the quorum, which costs the log
            // nothing, the response is as good as that of an entry.
            await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            refusal =
                Auth.State.Revision != caller!.AuthRevision && !caller.IsAnonymous
                    ? LoomErrorCode.AuthRevisionOld
                    : Authorize(command);
            if (refusal != 0)
            {
                throw Refuse(refusal, Auth.State, caller, (auth, user) =>
                    Authorization.FirstDenial(command, user, auth, Replica.Machine)
                );
            }
        }

        return await Replica.ProposeAsync(command, Write, cancellationToken).ConfigureAwait(false);
    }

    private static LoomException Refuse(
        LoomErrorCode refusal,
        AuthState auth,
        Caller caller,
        Func<AuthState, AuthUser, Denial?>? denial
    ) =>
        refusal != LoomErrorCode.PermissionDenied ? Refusals.ToException(refusal)
        : auth.FindUser(caller.User) is { } user ? Denial.ToException(caller.User, denial?.Invoke(auth, user))
        : Denial.OfUnknownUser(caller.User);

    private static void RequireKeys(Command command)
    {
        if (RequestChecks.CheckKeys(command) is { } exception)
        {
            throw Refusals.ToException(exception);
        }
    }

    // Each lease is looked at under the applier's lock by itself, so that a large transaction does not hold writes up.
    private LoomErrorCode Authorize(Command command) => Authorization.Check(command, Auth.State, Replica.Machine);

    private async ValueTask<Caller> IdentifyAsync(CancellationToken cancellationToken)
    {
        LoomErrorCode refusal = Identify(Auth.State, out Caller caller);
        if (
            refusal != 0
            && (identity!.TokenIndex > Replica.AppliedIndex || identity.Statement?.Revision > Auth.State.Revision)
        )
        {
            // Given by a member that is ahead of this one.
            await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            refusal = Identify(Auth.State, out caller);
        }

        return refusal == 0 ? caller : throw Refusals.ToException(refusal);
    }

    private LoomErrorCode Identify(AuthState auth, out Caller caller)
    {
        caller = Caller.Anonymous;
        if (!auth.IsEnabled || identity == LoomIdentity.Anonymous)
        {
            return 0;
        }

        string? name = identity!.User;
        if (name is null)
        {
            KnownToken? token =
                identity.Statement is { } stated ? (stated.Revision <= auth.Revision ? stated : null)
                : identity.TokenIndex > 0 ? Replica.UseToken(identity.TokenDigest)
                : null;
            token = token?.Index == identity.TokenIndex ? token : Volatile.Read(ref known);
            if (token is null || !token.StandsIn(auth))
            {
                return LoomErrorCode.InvalidToken;
            }

            Volatile.Write(ref known, token);
            name = token.User;
        }

        caller = new Caller(name, auth.Revision);
        return 0;
    }
}
