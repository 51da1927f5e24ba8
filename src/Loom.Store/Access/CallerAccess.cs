using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.Replica;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Access;

/// <summary>
/// Stands between one identity and the replica. It finds out who calls, names that user in each proposed command, and
/// checks each read.
/// </summary>
/// <remarks>
/// <see cref="Authorization"/> has the rules, and this class only decides when to ask them. The check of a write that
/// counts is the one in apply. But a write is also checked before it is proposed, so that a forbidden one costs no log
/// entry. If that check fails, it is repeated after a read barrier, so that a permission that was just granted works.
/// </remarks>
internal sealed class CallerAccess
{
    /// <summary>
    /// The max number of attempts of one call. A call is checked again if users or roles change while it is under way,
    /// and fails after this many attempts.
    /// </summary>
    private const int MaxTries = 8;

    private readonly AwaitedReplica awaited;

    // Null stands for the embedding process itself, which has every right.
    private readonly LoomIdentity? identity;

    // The caller's token, once it has been found valid. Remembering it lets a call that waits for hours (a watch, a
    // lock, an election) outlast the token's TTL. A change of the state that revokes the token still ends the call
    // (rule A3).
    private KnownToken? known;

    /// <summary>
    /// Creates the access to a replica for the application that embeds it, whose calls are not checked.
    /// </summary>
    public CallerAccess(StoreReplica replica)
        : this(new AwaitedReplica(replica)) { }

    /// <summary>Creates the access to a replica that may not be open yet. Without an identity, calls are not checked.</summary>
    public CallerAccess(AwaitedReplica awaited, LoomIdentity? identity = null)
    {
        this.awaited = awaited;
        this.identity = identity;
    }

    /// <summary>
    /// The session id and sequence number that a remote client has given its write, so that a retry is applied only
    /// once. It is null if this member numbers the writes itself.
    /// </summary>
    private ClientWrite? Write { get; init; }

    /// <summary>
    /// The replica that the calls go to. Reading it blocks the thread while a host opens the replica. So an async call
    /// starts with <see cref="WaitUntilOpenAsync"/>, or with a proposal, a barrier or a wait of this class.
    /// </summary>
    public StoreReplica Replica => awaited.Replica;

    public AwaitedReplica Awaited => awaited;

    /// <inheritdoc cref="AwaitedReplica.Passwords"/>
    public PasswordHashes Passwords => awaited.Passwords;

    /// <summary>True if the caller is the embedding process, whose calls are not checked.</summary>
    public bool Trusts => identity is null;

    /// <summary>
    /// True if the embedding process has identified the user by its own means, such as a certificate. That user needs
    /// no password.
    /// </summary>
    public bool IsVouchedFor => CertifiedUser is not null;

    /// <summary>The name of the user that the embedding process vouches for, or null.</summary>
    public string? CertifiedUser => identity?.User;

    /// <summary>
    /// The users and roles as this member has published them. They are available even while the member serves no reads,
    /// because a write that it forwards is checked in apply anyway.
    /// </summary>
    /// <remarks>
    /// They also decide which callers may see the member's status. A member that has no state yet knows no users, so it
    /// shows its status to every caller, and its reads fail with the reason (rule S4).
    /// </remarks>
    public PublishedAuth Auth => Replica.Machine.Current.Auth;

    /// <summary>
    /// Returns an object through which another caller uses the same replica, with that caller's own rights.
    /// </summary>
    public CallerAccess As(LoomIdentity caller) => new(awaited, caller);

    /// <summary>
    /// Returns a copy of this object for one write that a remote client has numbered itself, so that a retry of the
    /// write is applied only once.
    /// </summary>
    public CallerAccess For(ClientWrite write) => new(awaited, identity) { Write = write };

    /// <inheritdoc cref="AwaitedReplica.WaitAsync"/>
    public ValueTask WaitUntilOpenAsync(CancellationToken cancellationToken) => awaited.WaitAsync(cancellationToken);

    /// <summary>
    /// Throws if the embedding process calls after it has disposed of the store, which is a bug of that process. Other
    /// callers cannot dispose of the store. They are told elsewhere that the member has stopped, and may try another
    /// one.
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

    /// <summary>Checks the form of a command and the caller's rights, proposes it, and returns its result.</summary>
    public ValueTask<ProposalResult> ProposeAsync(Command command, CancellationToken cancellationToken)
    {
        if (!awaited.IsOpen)
        {
            return ProposeWhenOpenAsync(command, cancellationToken);
        }

        ThrowIfDisposed();

        // This check costs no more than reading the request did. Costlier checks wait until the caller is known.
        Replica.Check(command);
        if (identity is not null && RequestChecks.CheckOfCaller(command) is { } fault)
        {
            throw Refusals.ToException(fault);
        }

        if (identity is not null && (identity != LoomIdentity.Anonymous || Auth.State.IsEnabled))
        {
            return ProposeAuthorizedAsync(command, cancellationToken);
        }

        // The fast path, where no caller needs to be identified. If authentication has been enabled meanwhile, apply
        // notices that.
        RequireKeys(command);
        return Replica.ProposeAsync(
            identity is null ? command : command with { Caller = Caller.Anonymous },
            Write,
            cancellationToken
        );
    }

    /// <summary>
    /// Proposes a command on behalf of the cluster itself, without checking any caller's permissions.
    /// </summary>
    public ValueTask<ProposalResult> ProposeTrustedAsync(Command command, CancellationToken cancellationToken)
    {
        Replica.Check(command);
        return Replica.ProposeAsync(command, cancellationToken);
    }

    /// <summary>
    /// Waits until this replica has applied all that was committed before the call. It does not check the caller. It is
    /// meant for rare calls, so it takes no read lease.
    /// </summary>
    public async ValueTask BarrierAsync(CancellationToken cancellationToken)
    {
        await WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        ThrowIfDisposed();
        await Replica.ConfirmAsync(cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask<ProposalResult> ProposeWhenOpenAsync(Command command, CancellationToken cancellationToken)
    {
        await WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        return await ProposeAsync(command, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Proposes a command in the caller's name. It retries if users or roles have changed since the check, which is
    /// safe because nothing of the command was applied then.
    /// </summary>
    private async ValueTask<ProposalResult> ProposeAuthorizedAsync(Command command, CancellationToken cancellationToken)
    {
        if (identity!.TokenIndex > 0 && !Replica.HasCaughtUp)
        {
            // After a restart, an entry that revokes the token may not have been applied yet.
            await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        }

        for (int tries = 1; ; tries++)
        {
            Caller caller = await IdentifyAsync(cancellationToken).ConfigureAwait(false);
            if (caller.IsAnonymous && Auth.State.IsEnabled)
            {
                // The caller may have disabled authentication at another member a moment ago.
                await Replica.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
                RequireUser();
            }

            try
            {
                return await ProposeAsync(command with { Caller = caller }, caller, cancellationToken)
                    .ConfigureAwait(false);
            }
            // A session remembers a refusal by apply, so a retry under the same number would get it again. A client
            // therefore retries such a write itself, under its next number (rule P6).
            catch (LoomException exception)
                when (tries < MaxTries && Write?.Settled is null && NeedsNewAuthorization(exception, caller)) { }
        }
    }

    /// <summary>
    /// Waits until a local read has the given consistency. If the caller has a token, it also waits until this replica
    /// knows that token, and throws if it is invalid.
    /// </summary>
    public ValueTask WaitAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        WaitAsync(consistency, default, cancellationToken);

    /// <inheritdoc cref="WaitAsync(ReadConsistency, CancellationToken)"/>
    public ValueTask WaitAsync(ReadConsistency consistency, ReadScope scope, CancellationToken cancellationToken)
    {
        if (!awaited.IsOpen)
        {
            return WaitWhenOpenAsync(consistency, scope, cancellationToken);
        }

        ThrowIfDisposed();
        return identity is not { Token: not null } and not { Statement: not null }
            ? Replica.WaitAsync(consistency, scope, cancellationToken)
            : WaitForTokenAsync(consistency, scope, cancellationToken);
    }

    private async ValueTask WaitWhenOpenAsync(
        ReadConsistency consistency,
        ReadScope scope,
        CancellationToken cancellationToken
    )
    {
        await WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        await WaitAsync(consistency, scope, cancellationToken).ConfigureAwait(false);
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

    /// <summary>Throws unless the caller is a known user, or needs no authentication.</summary>
    public void RequireUser() => Require(Auth.State, static (_, _) => 0);

    /// <summary>
    /// Throws unless the caller is root, by the users that this replica has applied. A member that has no state yet
    /// does not know who root is, and throws too.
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

    /// <summary>
    /// Throws if this replica has no state yet, unless the caller is the embedding process. Such a replica knows no
    /// users, which must not be mistaken for a cluster without authentication.
    /// </summary>
    public void RequireState()
    {
        if (identity is not null && Replica.Machine.IsAwaited)
        {
            throw Refusals.ToException(LoomErrorCode.NotInitialized);
        }
    }

    /// <summary>Throws unless these users and roles allow the caller to read a range.</summary>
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

    /// <summary>Throws unless these users and roles allow the caller to run a read-only transaction.</summary>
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

    /// <summary>
    /// Identifies the caller, and throws if <paramref name="rule"/> returns an error code for that user. Only then is
    /// <paramref name="denial"/> called, to say in the message what was refused.
    /// </summary>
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
            if (caller.IsAnonymous)
            {
                refusal = LoomErrorCode.AuthenticationRequired;
            }
            else if (auth.FindUser(caller.User) is { } user)
            {
                refusal = rule(auth, user);
            }
            else
            {
                refusal = LoomErrorCode.PermissionDenied;
            }
        }

        if (refusal != 0)
        {
            throw Refuse(refusal, auth, caller, denial);
        }
    }

    /// <summary>Returns the caller's user name, or null if the caller is unknown or need not identify itself.</summary>
    public string? NameIn(AuthState auth) =>
        identity is null || !auth.IsEnabled || Identify(auth, out Caller caller) != 0 || caller.IsAnonymous
            ? null
            : caller.User;

    /// <summary>
    /// Returns whether the result of a read may be shown, or must be read again (rule A2). The users and roles that
    /// permit the read must not be newer than its revision, because only then were they in force at that revision.
    /// </summary>
    /// <param name="auth">The users and roles that were published after the read, and that permit it.</param>
    /// <param name="read">The revision that was read.</param>
    /// <param name="tries">The number of attempts so far. It is bounded, so that changes of users cannot hold a read up
    /// for ever.</param>
    /// <exception cref="LoomException">AuthRevisionOld, if the users and roles were newer in every attempt.</exception>
    public bool MayShow(PublishedAuth auth, Revision read, int tries)
    {
        if (identity is null || read.Number >= auth.Since)
        {
            return true;
        }

        if (tries >= MaxTries)
        {
            throw Refusals.ToException(LoomErrorCode.AuthRevisionOld);
        }

        return false;
    }

    // An empty table is enough for a read-only transaction, because only puts name a lease.
    private static readonly LeaseTable NoLeases = new();

    private bool NeedsNewAuthorization(LoomException exception, Caller caller) =>
        exception.Code == LoomErrorCode.AuthRevisionOld
        // The command was proposed before this replica knew that authentication is enabled.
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
        // As in etcd, a fault in the request is reported before a missing permission.
        RequireKeys(command);
        LoomErrorCode refusal = Authorize(command);
        if (refusal is not (0 or LoomErrorCode.AuthRevisionOld))
        {
            // The permission may have been granted at another member a moment ago. After a read barrier our answer is
            // as reliable as that of apply, and the barrier costs no log entry.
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
    )
    {
        if (refusal != LoomErrorCode.PermissionDenied)
        {
            return Refusals.ToException(refusal);
        }

        if (auth.FindUser(caller.User) is not { } user)
        {
            return Denial.OfUnknownUser(caller.User);
        }

        return Denial.ToException(caller.User, denial?.Invoke(auth, user));
    }

    private static void RequireKeys(Command command)
    {
        if (RequestChecks.CheckKeys(command) is { } exception)
        {
            throw Refusals.ToException(exception);
        }
    }

    // The applier's lock is taken separately for each lease, so that a large transaction does not hold writes up.
    private LoomErrorCode Authorize(Command command) => Authorization.Check(command, Auth.State, Replica.Machine);

    private async ValueTask<Caller> IdentifyAsync(CancellationToken cancellationToken)
    {
        LoomErrorCode refusal = Identify(Auth.State, out Caller caller);
        if (
            refusal != 0
            && (identity!.TokenIndex > Replica.AppliedIndex || identity.Statement?.Revision > Auth.State.Revision)
        )
        {
            // The token was issued by a member that is ahead of this one, so catch up and try again.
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
            KnownToken? token = null;
            if (identity.Statement is { } stated)
            {
                // A token from the future is one of another cluster with the same key, and would outlive passwords.
                token = stated.Revision <= auth.Revision ? stated : null;
            }
            else if (identity.TokenIndex > 0)
            {
                token = Replica.UseToken(identity.TokenDigest);
            }

            if (token?.Index != identity.TokenIndex)
            {
                token = Volatile.Read(ref known);
            }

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
