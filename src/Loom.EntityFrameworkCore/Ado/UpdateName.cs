using System.Collections;
using System.IO.Hashing;
using System.Linq.Expressions;
using System.Text;
using System.Text.Json;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>What identifies an update that runs once.</summary>
/// <param name="Name">The name that the application has given it.</param>
/// <param name="Filter">A hash of the values in its query. Without it, the update of a second tenant would be skipped silently.</param>
internal sealed record UpdateName(string Name, string Filter)
{
    private static readonly AsyncLocal<UpdateName?> Ambient = new();

    /// <summary>The name of the call that is under way. EF Core passes nothing but the query to a command.</summary>
    public static UpdateName? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    public static UpdateName Of(string name, IQueryable query)
    {
        ValueHash values = new();
        values.Visit(query.Expression);
        return new(name, Convert.ToHexStringLower(values.Hash.GetCurrentHash()));
    }

    /// <summary>Hashes no names of members, so that a later release may rename them. This is a stored format.</summary>
    private sealed class ValueHash : ExpressionVisitor
    {
        public XxHash3 Hash { get; } = new();

        protected override Expression VisitConstant(ConstantExpression node)
        {
            Add(node.Value);
            return node;
        }

        protected override Expression VisitMember(MemberExpression node)
        {
            Expression? root = node;
            while (root is MemberExpression member)
            {
                root = member.Expression;
            }

            // A static member, such as the present time, is no value of this call.
            if (root is not ConstantExpression)
            {
                return base.VisitMember(node);
            }

            Add(
                Expression
                    .Lambda<Func<object?>>(Expression.Convert(node, typeof(object)))
                    .Compile(preferInterpretation: true)()
            );
            return node;
        }

        protected override Expression VisitExtension(Expression node) => node;

        private void Add(object? value)
        {
            switch (value)
            {
                case IQueryable inner:
                    Visit(inner.Expression);
                    break;
                case IEnumerable items and not string:
                    foreach (object? item in items)
                    {
                        Add(item);
                    }

                    break;
                case IFormattable or string or bool:
                    Hash.Append(JsonSerializer.SerializeToUtf8Bytes(Values.ToStored(null, value)));
                    Hash.Append([0]);
                    break;
                case not (null or DbContext):
                    // An id of the application's own type shows its value in its text.
                    Hash.Append(Encoding.UTF8.GetBytes($"{value}\0"));
                    break;
            }
        }
    }
}
