using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Loom.Core.Tests.Values;

/// <summary>An order as the sample shop dotnet/eShop writes it for EF Core. It has only the attributes that Loom's errors ask for.</summary>
internal static class Ordering
{
    internal interface INotification;

    internal enum OrderStatus
    {
        Submitted = 1,
        Paid = 4,
    }

    internal sealed record OrderStarted(Order Order) : INotification;

    internal abstract class Entity
    {
        [JsonIgnore]
        private int? _requestedHashCode;
        private int _Id;

        [JsonPropertyName("DomainEvents")]
        private List<INotification>? _domainEvents;

        public virtual int Id
        {
            get => _Id;
            protected set => _Id = value;
        }

        public IReadOnlyCollection<INotification>? DomainEvents => _domainEvents?.AsReadOnly();

        public void AddDomainEvent(INotification item) => (_domainEvents ??= []).Add(item);

        public void ClearDomainEvents() => _domainEvents?.Clear();

        public override bool Equals(object? obj) => obj is Entity other && other.Id == Id;

        public override int GetHashCode() => _requestedHashCode ??= Id.GetHashCode() ^ 31;
    }

    internal sealed class Address
    {
        public Address() { }

        public Address(string street, string city)
        {
            Street = street;
            City = city;
        }

        public string? Street { get; private set; }

        public string? City { get; private set; }
    }

    internal class PaymentMethod : Entity
    {
        [Required]
        private readonly string _cardNumber = "";
        private readonly DateTime _expiration;

        public PaymentMethod(string cardNumber, DateTime expiration)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(expiration, DateTime.UtcNow);
            _cardNumber = cardNumber;
            _expiration = expiration;
        }

        protected PaymentMethod() { }

        public bool IsEqualTo(string cardNumber, DateTime expiration) =>
            _cardNumber == cardNumber && _expiration == expiration;
    }

    internal class Buyer : Entity
    {
        private readonly List<PaymentMethod> _paymentMethods;

        public Buyer(string name)
            : this() => Name = !string.IsNullOrWhiteSpace(name) ? name : throw new ArgumentNullException(nameof(name));

        protected Buyer() => _paymentMethods = [];

        public string? Name { get; private set; }

        public IEnumerable<PaymentMethod> PaymentMethods => _paymentMethods.AsReadOnly();

        public void Add(PaymentMethod method) => _paymentMethods.Add(method);
    }

    internal class OrderItem : Entity
    {
        public OrderItem(string productName, decimal unitPrice, int units = 1)
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(units);
            ProductName = productName;
            UnitPrice = unitPrice;
            Units = units;
        }

        protected OrderItem() { }

        [Required]
        public string? ProductName { get; private set; }

        public decimal UnitPrice { get; private set; }

        public int Units { get; private set; }
    }

    internal class Order : Entity
    {
        private readonly List<OrderItem> _orderItems;

        [JsonPropertyName("IsDraft")]
        private bool _isDraft;

        public Order(int id, Buyer buyer, Address address)
            : this()
        {
            base.Id = id;
            Buyer = buyer;
            Address = address;
            OrderStatus = OrderStatus.Submitted;
            OrderDate = DateTime.UtcNow;
            _isDraft = true;
            AddDomainEvent(new OrderStarted(this));
        }

        protected Order() => _orderItems = [];

        public DateTime OrderDate { get; private set; }

        public Address? Address { get; private set; }

        [LoomEmbedded]
        public Buyer? Buyer { get; }

        public OrderStatus OrderStatus { get; private set; }

        [LoomEmbedded]
        public IReadOnlyCollection<OrderItem> OrderItems => _orderItems.AsReadOnly();

        public void AddOrderItem(string name, decimal price, int units) => _orderItems.Add(new(name, price, units));

        public void SetPaidStatus()
        {
            OrderStatus = _isDraft ? OrderStatus.Paid : throw new InvalidOperationException("It is paid already.");
            _isDraft = false;
        }

        public decimal GetTotal() => _orderItems.Sum(item => item.Units * item.UnitPrice);
    }
}
